"""What a path says about a file. No I/O, and no knowledge of a product's data."""

import re
from collections.abc import Iterable
from pathlib import PurePosixPath

# Temporary by the file system hierarchy standard, or the node's own. nginx buffers requests.
_DISPOSABLE_TREES = re.compile(
    r"""/(?: boot | dev | proc | run | sys | tmp | lost\+found
           | etc/(?: corosync | muster | pacemaker | systemd )
           | var/(?: backups | cache | crash | lock | log | run | tmp )
           | var/lib/(?: apt | cloud | corosync | dnf | dpkg | nginx | pacemaker | pcsd | rpm
                       | selinux | systemd | muster(?: d | -helper | -monitor | -supervisor ) )
        )(?:/|$)""",
    re.VERBOSE,
)
_DISPOSABLE_FOLDER = re.compile(
    r"\.?(?:logs?|sessions|__pycache__|(?:.*[._-])?(?:caches?|te?mp))", re.IGNORECASE
)
_SEGMENT = re.compile(r"[0-9a-f]{6,}\.log")  # a journal is numbered, and a log has a name
_DISPOSABLE_FILE = re.compile(
    r"""  (?: .*[._-] )? (?: log | out | err )
          (?: [._-] (?: [0-9T_.-]+ | old ))? (?: \.(?: current | gz | xz | zst | txt ))?
        | (?: .*[._-] )? (?: (?: pid | lock ) (?: file )? | lck | sock | te?mp | swp | pyc )
        | \.?te?mp[._-].*
        | .*cache (?: \..* )? | .*~ | core (?: \.\d+ )? | .*crash\.dump | .*\.hprof
        | \.(?: muster-.* | .*_history | lesshst | viminfo | wget-hsts )
    """,
    re.VERBOSE | re.IGNORECASE,
)
# Directories that many programs share. A service's own directory is a child of one.
_SHARED = re.compile(
    r"""(?: /(?: etc | home | media | mnt | opt | root | srv | usr | var ) | /home/[^/]+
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


def is_disposable_folder(path: str) -> bool:
    """Return True for a directory of logs, caches or temporary files, and for the node's own."""
    is_named_so = any(map(_DISPOSABLE_FOLDER.fullmatch, path.split("/")))
    return is_named_so or _DISPOSABLE_TREES.match(path) is not None


def is_disposable_top(directory: str) -> bool:
    """Return True for a directory such as /tmp or /var/log, but for none below it."""
    return _DISPOSABLE_TREES.fullmatch(directory) is not None


def is_disposable(path: str) -> bool:
    """Return True for a log, a cache, a lock or a temporary file."""
    folder, _, name = path.rpartition("/")
    if _SEGMENT.fullmatch(name):
        return _DISPOSABLE_TREES.match(folder) is not None
    return _DISPOSABLE_FILE.fullmatch(name) is not None or is_disposable_folder(folder)


def is_shared(directory: str) -> bool:
    """Return True for a directory such as /var/lib, which belongs to no single service."""
    return _SHARED.fullmatch(directory) is not None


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
    none of the `taken` directories.
    """
    taken = tuple(taken)
    folders = [str(each) for each in reversed(PurePosixPath(file).parents)]
    own = [
        folder
        for folder in folders
        if not is_shared(folder) and not any(is_below(other, folder) for other in taken)
    ]
    return next((each for each in own if not _PROGRAMS.fullmatch(each)), own[0] if own else file)


def within(path: str, tops: Iterable[str]) -> str:
    """Return a path from its directory of `data` on, whose own name says nothing about it."""
    top = next((top for top in tops if is_below(path, top)), "")
    return f"/data{path.removeprefix(top)}" if top else path
