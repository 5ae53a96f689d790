"""Seeded histories of a store: services write and delete, nodes fail, and owners make changes.

The history keeps its own account of each service's files, so it knows what a start would lose.
"""

import random
import shutil
from dataclasses import dataclass, field
from itertools import count
from pathlib import Path
from xml.etree.ElementTree import SubElement, fromstring, tostring

from data_cibs import create_cib


def read_files(folder):
    files = (x for x in folder.rglob("*") if x.is_file() and not x.name.startswith(".muster-"))
    return {str(each.relative_to(folder)): each.read_text() for each in files}


def clear(folder):
    for each in folder.iterdir():
        shutil.rmtree(each) if each.is_dir() else each.unlink()


@dataclass
class Service:
    name: str
    directory: Path
    path: str = ""
    may_be_empty: bool = False
    files: dict = field(default_factory=dict)  # as it has left them
    has_run: bool = False


class History:
    """Its state is in `store`, a mount point, and in `cluster`, with the CIB and the nodes."""

    def __init__(self, folder, store, seed):
        self.random = random.Random(seed)
        self.store, self.cluster, self.image = store, folder / "cluster", folder / "srv"
        self.services, self.log, self.node, self._numbers = [], [], "a", count()
        for node in "ab":
            (self.cluster / node).mkdir(parents=True)
        self.found_new_cluster()
        self.add_service()

    def perform(self, agent, action, service):
        options = self._options(service) | {"CRM_meta_on_node": self.node}
        return agent(action, options, str(self.cluster / self.node))

    def place(self, service):
        return self.store / (service.path or str(service.directory)).lstrip("/")

    def work(self, service):
        """Let a running service change its files."""
        place = self.place(service)
        for step in self.random.choices(["write", "write", "drain", "idle", "nest"], k=2):
            self.log.append(f"{service.name}: {step}")
            if step == "drain":
                clear(place)
            elif step != "idle":
                folder = place / service.directory.name if step == "nest" else place
                self._write(folder, self.random.choice([1, 8]))
        service.files, service.has_run = read_files(place), True

    def end(self, agent):
        """End all services on their node, by a stop or by a power cut."""
        self.configure()
        is_clean = self.random.random() < 0.5
        self.log.append("stop" if is_clean else "power cut")
        for each in self.services if is_clean else ():
            assert self.perform(agent, "stop", each)[0] == 0
        clear(self.cluster / self.node)
        if is_clean and self.random.random() < 0.8:
            change = self.random.choice(self.CHANGES)
            self.log.append(change.__name__)
            change(self)
        else:
            self.node = "a" if self.node == "b" else "b"

    def configure(self):
        """Write the CIB for the present services, and keep its ledger."""
        file, cib = self.cluster / "cib.xml", create_cib(services=())
        cib.find(".//crm_config").extend(fromstring(file.read_text()).find(".//crm_config"))
        cib.find(".//node_state").set("uname", self.node)
        for each in self.services:
            options = self._options(each)
            own = create_cib(options.pop("directory"), services=[each.name], **options)
            cib.find(".//group").extend(own.find(".//group"))
            if each.has_run:
                ran = SubElement(cib.find(".//lrm_resources"), "lrm_resource", id=each.name)
                SubElement(ran, "op", {"rc-code": "0"}, id=f"{each.name}_last_0", operation="stop")
        file.write_bytes(tostring(cib))

    def add_service(self):
        name = f"service{next(self._numbers)}"
        (directory := self.image / name).mkdir(parents=True)
        self._write(directory, self.random.choice([0, 0, 1, 5]))
        may_be_empty = self.random.random() < 0.3
        path = self.random.choice(["", f"/{name}-files"])
        self.services.append(Service(name, directory, path, may_be_empty))

    def replace_service(self):
        self.services.pop(0)
        self.add_service()

    def add_service_beside_a_copy_of_its_image(self):
        self.add_service()
        service = self.services[-1]
        shutil.copytree(service.directory, self.store / "old" / service.name)

    def found_new_cluster(self):
        (self.cluster / "cib.xml").write_bytes(tostring(create_cib()))
        for each in self.services:
            each.has_run = False

    def mistype_path(self):
        self.services[0].path = f"/place{next(self._numbers)}"

    def copy_to_another_path(self):
        old = self.place(self.services[0])
        self.mistype_path()
        shutil.copytree(old, self.place(self.services[0]))

    def move_to_another_path(self):
        old = self.place(self.services[0])
        self.copy_to_another_path()
        shutil.rmtree(old)

    def copy_to_a_volume_without_records(self):
        for each in self.store.glob(".muster-*"):
            each.unlink()

    def attach_blank_volume(self):
        clear(self.store)

    def delete_files(self):
        clear(self.place(self.services[0]))

    def delete_directory(self):
        shutil.rmtree(self.place(self.services[0]))

    CHANGES = (
        *(add_service, replace_service, add_service_beside_a_copy_of_its_image, found_new_cluster),
        *(mistype_path, copy_to_another_path, move_to_another_path),
        *(copy_to_a_volume_without_records, attach_blank_volume, delete_files, delete_directory),
    )

    def _write(self, folder, number):
        folder.mkdir(exist_ok=True)
        for name in [f"file{next(self._numbers)}" for _ in range(number)]:
            (folder / name).write_text(name)

    def _options(self, service):
        return {
            "store": str(self.store),
            "directory": str(service.directory),
            "path": service.path,
            "users": service.name,
            "may_be_empty": "true" if service.may_be_empty else "",
        }
