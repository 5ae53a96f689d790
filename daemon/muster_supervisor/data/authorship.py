"""Which service has written a closed file. The kernel keeps only its owner and its times."""

from collections.abc import Collection, Sequence

from muster_supervisor.data import files, names, rules
from muster_supervisor.data.files import Entry
from muster_supervisor.data.look import Look
from muster_supervisor.data.rules import Stray, Weight
from muster_supervisor.data.workers import NOBODY, Workers

STARTUP = 30.0  # seconds in which a service starts its daemons, and its master writes its books


class Author:
    """One run of a service, as the possible writer of files.

    Attributes:
        places: the directories on the node that it uses, is started with, or that have its name.
        configured: those that only its configuration files name. It may merely read them.
        rivals: the node's other services.
    """

    def __init__(self, workers: Workers, *, has_data: bool) -> None:
        self._workers, self._has_data = workers, has_data
        self._first_boot = files.read_first_boot()
        self.places: Sequence[str] = ()
        self.configured: Sequence[str] = ()
        self.rivals: Collection[Author] = ()

    @property
    def accounts(self) -> set[int]:
        """The user ids whose files count as its own."""
        return self._workers.present | self._workers.exclusive

    def add(self, look: Look, entry: Entry) -> None:
        """Add a file from a search to a look, if it is the service's."""
        if not self._workers.began:
            return
        if stray := self._describe_changed(look, entry):
            look.add(stray, look.as_seen(entry.path))
        elif self._is_kept(look, entry):
            stray = look.describe(entry, Weight.KEPT)
            look.strays += [] if stray.is_hidden else [stray]

    def review(self, stray: Stray, entry: Entry) -> Stray | None:
        """Return what remains of a file once the other services have been considered."""
        is_shared = entry.owner and stray.is_unattributed and not stray.writer
        rivals = [each for each in self.rivals if is_shared and each._may_have_written(entry)]
        if not rivals or self._names(entry.path):
            return stray
        if any(each._names(entry.path) for each in rivals):
            return None
        return (
            stray._replace(weight=min(stray.weight, Weight.DOUBTED)) if stray.is_indirect else stray
        )

    def _names(self, path: str) -> bool:
        return names.is_below_any(path, (*self.places, *self.configured))

    def _may_have_written(self, entry: Entry) -> bool:
        is_in_run = bool(self._workers.began) and entry.changed >= self._workers.began
        return is_in_run and (entry.owner in self.accounts - {NOBODY} or self._is_of_session(entry))

    def _is_of_session(self, entry: Entry) -> bool:
        is_named = self._names(entry.path)
        sessions = self._workers.sessions
        return self._has_data and sessions.may_have_written(entry, is_own_directory=is_named)

    def _describe_changed(self, look: Look, entry: Entry) -> Stray | None:
        workers, accounts = self._workers, self.accounts
        if max(entry.modified, entry.changed) < workers.began:
            return None
        seen_as, direct = look.as_seen(entry.path), {*workers.direct.values()} - {None}
        is_own_directory = names.is_below_any(entry.path, self.places)
        is_masters = not entry.owner and len(direct or accounts) > 1
        # On disk, the files of a DynamicUser= may belong to nobody.
        owners = {*accounts, NOBODY} if is_own_directory else accounts - {0, NOBODY}
        if self._has_data and accounts == {0} and self._names(entry.path):
            owners.add(0)
        if entry.owner in owners and entry.modified >= workers.began:
            weight = rules.weigh_changed_file(
                seen_as,
                is_own_account=entry.owner in workers.exclusive,
                is_own_directory=is_own_directory and not is_masters,
            )
            is_indirect = not direct or entry.owner not in {*direct, NOBODY}
        elif self._is_of_session(entry):
            weight = rules.weigh_changed_file(seen_as, is_own_account=False, is_own_directory=False)
            is_indirect = True
        else:
            return None
        is_edit = weight is Weight.SETTINGS and not entry.owner  # by an administrator or a package
        if is_edit or names.is_program(seen_as) or look.ignores(entry.path):
            return None
        if is_masters and entry.modified < workers.began + STARTUP:
            weight = Weight.SETTINGS
        stray = look.describe(entry, weight)._replace(
            is_indirect=is_indirect, is_unattributed=True, is_far=not is_own_directory
        )
        return self.review(stray, entry)

    def _is_kept(self, look: Look, entry: Entry) -> bool:
        """Return True for a key that was made on this node, or for state that it has read back."""
        if entry.modified < self._first_boot or not self._names(entry.path):
            return False
        seen_as = look.as_seen(entry.path)
        is_excused = names.is_ignored(seen_as) or names.is_seed(seen_as) or look.guess(seen_as)
        if is_excused or look.ignores(entry.path):
            return False
        if names.is_key(seen_as):
            return entry.path in self.configured or names.is_below_any(entry.path, self.places)
        # Even with relatime, the first read after a write sets the access time.
        is_read_back = entry.is_original and entry.accessed > entry.modified
        is_state = names.is_for_state(seen_as) or names.guess_folder(seen_as) is not None
        is_own = entry.owner in self._workers.exclusive and not names.is_program(seen_as)
        return is_own and is_read_back and is_state
