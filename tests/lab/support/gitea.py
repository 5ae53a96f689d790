"""Gitea, set up as its guide "Installation from binary" says. Debian has no package of it."""

import shutil

DIRECTORY, SETTINGS = "/var/lib/gitea", "/etc/gitea"
URL = "http://127.0.0.1:3000"
LOGIN = "anna:lab-password"

_UNIT = f"""[Service]
User=git
WorkingDirectory={DIRECTORY}
Environment=USER=git HOME=/home/git GITEA_WORK_DIR={DIRECTORY}
ExecStart=/usr/local/bin/gitea web --config {SETTINGS}/app.ini
"""
_INSTALL = f"""
install /var/log/lab/gitea /usr/local/bin/
useradd --system --user-group --create-home git
install -d -o git -g git -m 750 {DIRECTORY} {DIRECTORY}/custom {DIRECTORY}/data {DIRECTORY}/log
install -d -o root -g git -m 770 {SETTINGS}
"""
_FORM = {
    "db_type": "sqlite3",
    "db_path": f"{DIRECTORY}/data/gitea.db",
    "app_name": "lab",
    "repo_root_path": f"{DIRECTORY}/data/gitea-repositories",
    "log_root_path": f"{DIRECTORY}/log",
    "run_user": "git",
    "domain": "localhost",
    "http_port": "3000",
    "app_url": URL,
    "offline_mode": "on",
    "admin_name": "anna",
    "admin_email": "anna@example.com",
    "admin_passwd": "lab-password",
    "admin_confirm_passwd": "lab-password",
}
WEB_INSTALLER = f"""
curl -fsS {" ".join(f"-d {key}={value}" for key, value in _FORM.items())} {URL} > /dev/null
curl -fsS --retry 30 --retry-delay 1 --retry-all-errors -u {LOGIN} {URL}/api/v1/user
"""


def install(cluster):
    """Put the program from PATH, its account, its directories and its unit on every node."""
    program = shutil.which("gitea")
    assert program, "gitea is not in PATH: `make gitea` installs it in build/gitea/bin"
    for node in cluster.nodes:
        shutil.copy(program, cluster.lab.witness(node.instance_id))
    cluster.everywhere(_INSTALL)
    cluster.write({"/etc/systemd/system/gitea.service": _UNIT})


def resource(*directories):
    """Return its table for a spec with the store `data`."""
    data = ", ".join(f'{{ directory = "{each}", on = "data" }}' for each in directories)
    return f"""
[[resource]]
id = "gitea"
agent = "systemd:gitea"
health = "tcp://127.0.0.1:3000"
data = [{data}]
"""
