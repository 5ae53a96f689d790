"""Generates user data that writes a spec, or fails to: parts, merges, files, scripts, line ends.

Each written spec has a size of its own, so that the result shows which step has won.
"""

import gzip
import json
from base64 import b64encode
from itertools import cycle
from random import Random
from textwrap import indent

FILE = "/etc/muster/muster.toml"
MERGES = (
    "list(append)+dict(no_replace,recurse_list)+str()",
    "list(append)+dict(recurse_array)",
    "dict(recurse_list)+list(prepend)",
    "dict(recurse_list)+list()",
    "dict(recurse_list)+list(no_replace)",
    "dict(replace,recurse_list)+list(append)",
    "dict()+list(append)",
    "list(append)",
    "append",
)
OTHER_COMMANDS = (
    "date",
    f"cat {FILE} || true",
    f"rm -f {FILE}",
    f"chmod 600 {FILE} || true",
    f"chmod 640 {FILE} || true",
    f"chown root:musterd {FILE} || true",
    f"sed -i s/size/#/ {FILE} || true",
    f"test ! -f {FILE} || cp {FILE} /srv/files/",
    f"echo 'see {FILE}' > /srv/files/motd",
    "echo stage: cluster",
    "umask 027",
    "mkdir -p /etc/muster",
    "[ -f /etc/absent ] || exit 0",
    "case x in x) echo \"$(echo ')')\";; esac",
    "echo caf\xe9 \u2014",
)


class Generator:
    def __init__(self, seed):
        self.random = Random(seed)
        self.sizes, self.hosts = cycle(range(4, 17)), cycle(range(10, 99))

    def pick(self, *choices):
        return self.random.choice(choices)

    def rarely(self, usual, *others):
        return self.pick(*others) if self.random.random() < 0.2 else usual

    def some(self, make, most):
        return [make() for _ in range(self.random.randint(1, most))]

    def spec(self):
        comment = self.rarely("", "# $HOME\n", "# caf\xe9\n", "# a\\\n", "sise = 3\n")
        return f'[cluster]\nname = "shop"\n{comment}size = {next(self.sizes)}\n'

    def address(self):
        return f'[[address]]\nprivate_ip = "10.0.0.{next(self.hosts)}"\n'

    def here_document(self):
        appends = self.random.random() < 0.25
        body, arrow, flag = (self.address(), ">>", "-a ") if appends else (self.spec(), ">", "")
        word = self.pick("END", "'END'", '"END"', "\\END")
        head = self.pick(
            f"cat {arrow} {FILE} <<{word}",
            f"cat <<{word} {arrow}'{FILE}'",
            f"cat <<-{word} | tee {flag}{FILE} >/dev/null",
            f"mkdir -p /etc/muster && tee {flag}{FILE} << {word}",
        )
        text = f"{head}\n{body}{self.rarely('', chr(9), '  ')}END"
        return self.rarely(text, f"if false; then\n{text}\nfi", f"false && {text}", f"({text}\n)")

    def join(self):
        options = f"--cluster shop {self.pick('--size ', '--size=', '--si ')}{next(self.sizes)}"
        options += self.rarely("", " --timeout 5", " --adress 1", " --address 10.0.0.9", " $MORE")
        tail = self.pick("", " </dev/null", " >/dev/null 2>&1", " 2>&1 | cat", " # done")
        # Without musterd the command fails, after it has written the file.
        return f"muster join --no-check {options}{tail}"

    def command(self):
        kind = self.pick(self.here_document, self.join, None, None)
        return kind() if kind else self.pick(*OTHER_COMMANDS)

    def script(self):
        first = self.rarely(
            self.pick("#!/bin/sh", "#!/bin/bash", "#!/usr/bin/env bash"),
            *(" #!/bin/sh", "\n#!/bin/sh", "\ufeff#!/bin/sh", "#!/bin/absent", "# setup"),
            *("#!/bin/sh\nset -o pipefail", "#cloud-boothook\n#!/bin/sh", "#cloud-boothook"),
            *("## template: jinja\n#!/bin/sh", "## template: jinja\n\n#!/bin/sh"),
        )
        return "\n".join((first, *self.some(self.command, 3), ""))

    def list_item(self):
        text = self.command()
        if "\n" in text:
            return f"  - |\n{indent(text, '    ')}\n"
        plain = not text.startswith("[") and self.random.random() < 0.6
        item = text if plain else json.dumps(self.pick(text, ["sh", "-c", text]))
        return f"  - {self.rarely(item, item, item, 'true', '')}\n"

    def file(self):
        path = self.pick(FILE, FILE, "/srv/files/other")
        appends = self.random.random() < 0.2
        content = self.address() if appends else self.spec()
        fields = {
            "path": self.rarely(path, path[1:], path.replace("/m", "//m")),
            "append": self.pick("true", "yes", '"1"') if appends else self.rarely(None, "false"),
            "defer": self.rarely(None, "true", "no"),
            "owner": self.pick(None, "root:musterd", self.rarely("root:root", "musterd", "absent")),
            "permissions": self.pick(None, None, '"0640"', self.pick("0644", "644", "'600'", "x")),
            "encoding": self.rarely(None, "b64", "gz+b64", "gzip", "text/plain"),
            "content": f"|\n{indent(content, ' ' * 6)}".rstrip("\n"),
        }
        if "b64" in str(fields["encoding"]):
            raw = content.encode()
            packed = gzip.compress(raw, mtime=0) if "gz" in fields["encoding"] else raw
            fields["content"] = b64encode(packed).decode()
        listed = "".join(f"    {key}: {value}\n" for key, value in fields.items() if value)
        return f"  - {listed.lstrip()}"

    def key(self):
        name = self.pick("write_files", "write_files", "runcmd", "runcmd", "bootcmd", "muster")
        if name == "muster":
            return f"muster:\n  cluster: {{size: {next(self.sizes)}}}\n"
        items = self.some(self.file if name == "write_files" else self.list_item, 2)
        return f"{name}:\n{''.join(items)}"

    def config(self):
        first = self.rarely("", "", "\n", "\ufeff", "## template: jinja\n")
        keys = self.some(self.key, 2)
        if self.random.random() < 0.3:
            keys.append(f"{self.pick('merge_how', 'merge_type')}: {self.pick(*MERGES)}\n")
        last = self.rarely("", "", "", "x: !Ref y\n", "x: [\n")
        return f"{first}#cloud-config\n{''.join(keys)}{last}"

    def text(self):
        """Return a script or a cloud-config, and its usual content type."""
        is_script = self.random.random() < 0.4
        text = self.script() if is_script else self.config()
        first, _, rest = text.partition("\n")
        text = self.rarely(text, text.replace("\n", "\r\n"), f"{first}\r\n{rest}")
        return text, "text/x-shellscript" if is_script else "text/cloud-config"

    def part(self):
        text, kind = self.text()
        often = self.pick("boot", "once", "instance")
        kind = self.rarely(kind, "text/plain", "text/yaml", f"text/x-shellscript-per-{often}")
        name = self.rarely(None, "a", "a", "zz", "runcmd")
        return text, kind, name, self.rarely(None, *MERGES)

    def message(self):
        body = ""
        for text, kind, name, merge in self.some(self.part, 3):
            is_encoded = self.random.random() < 0.3
            headers = {
                "Content-Type": f"{kind}; charset=utf-8",
                "Content-Disposition": name and f"attachment; filename={name}",
                "Content-Transfer-Encoding": is_encoded and "base64",
                self.pick("Merge-Type", "X-Merge-Type", "merge-type"): merge,
            }
            head = "".join(f"{key}: {value}\n" for key, value in headers.items() if value)
            body += f"--X\n{head}\n{b64encode(text.encode()).decode() if is_encoded else text}\n"
        version = self.rarely("MIME-Version: 1.0\n", "MIME-Version: 1.0\n", "")
        return f"Content-Type: multipart/mixed; boundary=X\n{version}\n{body}--X--\n"

    def archive(self):
        entries = []
        for text, kind, name, merge in self.some(self.part, 3):
            fields = {"type": self.pick(kind, None), "filename": name, "Merge-Type": merge}
            entries.append({"content": text, **{k: v for k, v in fields.items() if v}})
        return f"#cloud-config-archive\n{json.dumps(entries)}"


def generated(seed):
    generator = Generator(seed)
    single = (lambda: generator.text()[0],) * 2
    content = generator.pick(*single, generator.message, generator.message, generator.archive)()
    return generator.rarely(content.encode(), gzip.compress(content.encode(), mtime=0))
