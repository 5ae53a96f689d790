"""Builds the images of CI's failover, so that apt does not compete with running nodes."""

from kinds.databases import POSTGRESQL_IN_CI
from muster_bench.commits import DRIVER
from muster_lab.client import CHECKOUT, Lab
from muster_lab.image import newest_package

if __name__ == "__main__":
    lab = Lab()
    lab.prepare(package=newest_package(CHECKOUT, lab.suite), extra=POSTGRESQL_IN_CI.packages)
    lab.prepare(package=None, extra=[DRIVER])
