"""What a path says about a file. No I/O, and no knowledge of a product's data."""

import re
from collections.abc import Iterable
from enum import Enum, auto
from pathlib import PurePosixPath


class Guess(Enum):
    """What a name says about a file that could be lost. Only the service's behaviour shows it."""

    CACHE = auto()
    ENTRY = auto()  # of a cache, and named by a digest or a counter
    LOCK = auto()
    LOG = auto()
    TEMPORARY = auto()


# The node's own. systemd deletes a unit's private /tmp when that stops.
_IGNORED_TREES = re.compile(
    r"""/(?: boot | dev | proc | sys | lost\+found | var/crash | var/log/journal
           | etc/(?: corosync | muster | pacemaker | systemd )
           | (?: var/ )? tmp/(?: systemd-private- | hsperfdata_ )[^/]+
           | var/(?: cache | lib | log )/
             (?: apt | cloud | corosync | debconf | dnf | dpkg | pacemaker | pcsd | rpm | selinux
               | systemd | yum | muster(?: d | -helper | -monitor | -supervisor ) )
        )(?:/|$)""",
    re.VERBOSE,
)
# What a crash, an editor, a shell or a runtime leaves.
_IGNORED_FILE = re.compile(
    r"""  .*\.(?: swp | pyc | hprof ) | .*~ | core (?: \.\d+ )? | .*crash\.dump
        | \.(?: muster-.* | .*_history | lesshst | viminfo | wget-hsts | rnd )
    """,
    re.VERBOSE | re.IGNORECASE,
)
_SEED_FILE = re.compile(r"/(?:prng[._-][^/]*|random[._-]?seed)$")
# By the file system hierarchy standard, or by custom. nginx buffers requests.
_FOLDERS = {
    Guess.LOG: re.compile(r"/\.?logs?(?=/|$)", re.IGNORECASE),
    Guess.CACHE: re.compile(
        r"/(?:sessions|__pycache__|(?:[^/]*[._-])?caches?)(?=/|$)", re.IGNORECASE
    ),
    Guess.TEMPORARY: re.compile(
        r"(?:^/(?:run|var/(?:backups|lib/nginx|lock|run))|/(?:[^/]*[._-])?te?mp)(?=/|$)",
        re.IGNORECASE,
    ),
}
_FILES = {
    Guess.LOG: re.compile(
        r"""(?: .*[._-] )? (?: log | out | err )
            (?: [._-] (?: [0-9T_.-]+ | old ))? (?: \.(?: current | gz | xz | zst | txt ))?""",
        re.VERBOSE | re.IGNORECASE,
    ),
    Guess.LOCK: re.compile(r"(?:.*[._-])?(?:(?:pid|lock)(?:file)?|lck|sock)", re.IGNORECASE),
    Guess.TEMPORARY: re.compile(r"(?:.*[._-])?te?mp|\.?te?mp[._-].*", re.IGNORECASE),
    Guess.CACHE: re.compile(r".*cache(?:\..*)?", re.IGNORECASE),
}
_ENTRY = re.compile(r"[0-9a-f]{32}|^sess_|^\d{10}$")
_NUMBER = re.compile(r"^sess_.*|[0-9a-f]{8,}|\d+")
_SEGMENT = re.compile(r"[0-9a-f]{6,}\.log")  # a journal is numbered, and a log has a name
_PACKED_FILE = re.compile(r"\.(?:bz2|gz|lz4|xz|zip|zst)$")
_SETTINGS_FILE = re.compile(r"\.(?:cf|cfg|cnf|conf|ini|json|properties|toml|xml|ya?ml)(?:\.\w+)?$")
# Debian's "snakeoil" key is a placeholder.
_KEY_FILE = re.compile(
    r"""(?! .*snakeoil )
        (?: (?: .*[._-] )? (?: (?: host | priv | secret )? key | keytab | keystore | secrets?
                             | cookie | private | salt | token | jks | p12 | pfx )
            (?: \.(?: bin | dat | db | env | json | pem | tdb | txt ))?
          | id_(?: rsa | ecdsa | ed25519 ) )""",
    re.VERBOSE | re.IGNORECASE,
)
# Directories that many programs share. A service's own directory is a child of one.
_SHARED = re.compile(
    r"""(?: /(?: etc | home | media | mnt | opt | root | srv | usr | var ) | /home/[^/]+
          | (?: /var )? /(?: run | tmp ) | /var/(?: backups | cache | lock | log )
          | /etc/opt | /usr/(?: local | lib | share ) | /usr/local/(?: etc | lib | share | var )
          | /usr/local/var/lib | /var/(?: db | lib | local | opt | spool | www )
          | /var/lib/(?: misc | muster-data | private )
          | /home/[^/]+/\.(?: config | local | local/share | local/state )
        )?/?""",
    re.VERBOSE,
)
_PROGRAMS = re.compile(r"/(?:opt|usr/local|usr/share|usr/lib)/[^/]+")
_PROGRAM_FOLDER = re.compile(r"(?<!/var)/(?:s?bin|lib|lib64|libexec|node_modules|\.?venv|jdk|jre)$")
_PROGRAM_FILE = re.compile(r"\.(?:class|jar|so|war)(?:\.\d+)*$")
_STATE_FOLDER = re.compile(r"/\.?(?:data|database|db|state|storage)/", re.IGNORECASE)
_DATABASE_FILE = re.compile(r"\.(?:db|mdb|sqlite3?)$")
_TEXT_FILE = re.compile(r"\.(?:csv|jsonl?|txt)$")
_STATE_TREES = ("/srv", "/var/db", "/var/lib", "/var/local", "/var/opt", "/var/spool")
HOMES = (*_STATE_TREES, "/var/lib/private", "/opt", "/etc", "/var", "/var/cache", "/var/log")
"""Where a directory with the name of a service is likely to be its own."""


def is_below(path: str, directory: str) -> bool:
    """Return True for the directory itself and for everything in it; both are normalized."""
    return directory in {"/", path} or path.startswith(f"{directory}/")


def is_below_any(path: str, directories: Iterable[str]) -> bool:
    """Return True if `is_below` holds for one of the directories."""
    return any(is_below(path, directory) for directory in directories)


def is_ignored(path: str) -> bool:
    """Return True for the node's own files, and for those that are never a service's data."""
    return bool(_IGNORED_TREES.match(path) or _IGNORED_FILE.fullmatch(path.rpartition("/")[2]))


def guess_folder(folder: str) -> Guess | None:
    """Return what a directory's path says about its files; the innermost name counts."""
    found = ((each.end(), kind) for kind, x in _FOLDERS.items() for each in x.finditer(folder))
    return max(found, key=lambda pair: pair[0], default=(0, None))[1]


def guess(path: str) -> Guess | None:
    """Return what its path says about a file; None if that is nothing."""
    folder, _, name = path.rpartition("/")
    of_folder = guess_folder(folder)
    if _SEGMENT.fullmatch(name):
        return Guess.LOG if is_below(folder, "/var/log") else _guess_segment(of_folder)
    if of_folder in {Guess.CACHE, Guess.TEMPORARY} and _ENTRY.search(name):
        return Guess.ENTRY
    return next((kind for kind, pattern in _FILES.items() if pattern.fullmatch(name)), of_folder)


def _guess_segment(of_folder: Guess | None) -> Guess | None:
    return None if of_folder is Guess.LOG else of_folder


def is_plain_log(path: str) -> bool:
    """Return True if both the name and the directory are a log's."""
    folder, _, name = path.rpartition("/")
    return guess_folder(folder) is Guess.LOG and guess(name) is Guess.LOG


def is_disposable_folder(path: str) -> bool:
    """Return True for a directory of logs, caches or temporary files, and for the node's own."""
    return guess_folder(path) is not None or _IGNORED_TREES.match(path) is not None


def is_disposable(path: str) -> bool:
    """Return True for a file that is named like a log, a cache, a lock or a temporary file."""
    return is_ignored(path) or guess(path) is not None


def to_series(path: str) -> str:
    """Return what a file's name shares with those of its predecessors."""
    return _NUMBER.sub("", path.rpartition("/")[2])


def is_key(path: str) -> bool:
    """Return True for the usual names of a key or another secret."""
    return _KEY_FILE.fullmatch(path.rpartition("/")[2]) is not None


def is_seed(path: str) -> bool:
    """Return True for the seed of a random number generator. Any node can make a new one."""
    return _SEED_FILE.search(path) is not None


def is_packed(path: str) -> bool:
    """Return True for a compressed file."""
    return _PACKED_FILE.search(path) is not None


def is_settings(path: str) -> bool:
    """Return True for the usual names of a configuration file."""
    return _SETTINGS_FILE.search(path) is not None


def is_shared(directory: str) -> bool:
    """Return True for a directory such as /var/lib, which belongs to no single service."""
    return _SHARED.fullmatch(directory) is not None


def is_system(path: str) -> bool:
    """Return True below the directories of programs and settings."""
    return is_below_any(path, ("/etc", "/usr")) and not is_below(path, "/usr/local")


def is_for_state(path: str) -> bool:
    """Return True below a directory that is for data, by its name or its place."""
    return is_below_any(path, _STATE_TREES) or _STATE_FOLDER.search(path) is not None


def is_program(path: str) -> bool:
    """Return True for a library, or a directory of programs. A deployment changes these."""
    return bool(_PROGRAM_FOLDER.search(path) or _PROGRAM_FILE.search(path))


def is_database(path: str) -> bool:
    """Return True for the usual names of an embedded database."""
    return _DATABASE_FILE.search(path) is not None


def is_text(path: str) -> bool:
    """Return True for a format that no database updates in place."""
    return _TEXT_FILE.search(path) is not None


def without_journal_suffix(path: str) -> str:
    """Return the database to which a journal of SQLite belongs; any other path is unchanged."""
    return re.sub(r"-(?:journal|shm|wal)$", "", path)


def choose_directory(file: str, taken: Iterable[str]) -> str:
    """Return the directory to advise for a file; the file itself if none could follow a service.

    That is the outermost one which belongs to the service alone, holds no programs, and contains
    none of the `taken` directories. A cache or the like within it is named by itself, because
    the answer that it may stay must not cover the rest.
    """
    taken = tuple(taken)
    folders = [str(each) for each in reversed(PurePosixPath(file).parents)]
    own = [
        folder
        for folder in folders
        if not is_shared(folder) and not any(is_below(other, folder) for other in taken)
    ]
    preferred = [each for each in own if guess(file) and guess_folder(each)]
    preferred += [each for each in own if not _PROGRAMS.fullmatch(each)]
    return next(iter((*preferred, *own)), file)


def within(path: str, tops: Iterable[str]) -> str:
    """Return a path from its directory of `data` on, whose own name says nothing about it."""
    top = next((top for top in tops if is_below(path, top)), "")
    return f"/data{path.removeprefix(top)}" if top else path
