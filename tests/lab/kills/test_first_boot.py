"""Blank nodes found a cluster although a power cut has damaged the files of pcsd's first start."""

import pytest
from cryptography.hazmat.primitives.asymmetric import rsa
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from clusters import SCALED
from muster_kills.proof import one_cluster
from observe import ids, own_lab, said, tags, wait_for

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(600)]

FOLDER = "/var/lib/pcsd"


def test_nodes_whose_pcsd_has_a_damaged_key_or_certificate_found_a_cluster():
    generated = rsa.generate_private_key(65537, 2048)
    key = generated.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()).decode()
    damage = (
        {"pcsd.key": key, "pcsd.crt": "", "pcsd.cookiesecret": "", "pcs_settings.conf": ""},
        {"pcsd.key": "\0" * 2048, "pcsd.crt": "-----BEGIN CERTIFICATE-----\nMIID"},
    )
    with own_lab("boot") as lab:
        nodes = []
        for contents in damage:
            files = SCALED | {f"{FOLDER}/{name}": text for name, text in contents.items()}
            nodes += ids(lab.launch(tags=tags("boot", len(damage)), files=files))

        wait_for(lab, "healthy", nodes)

        assert one_cluster(lab, nodes)
        assert said(lab, nodes[0], "cat", f"{FOLDER}/pcsd.key.damaged") == key.strip()
