"""Virtual time for blocking code: each thread is a greenlet, and only one runs at a time."""

import heapq
from itertools import count

from greenlet import getcurrent, greenlet

EPOCH = 1_800_000_000.0  # the wall clock at the start


class Clock:
    def __init__(self):
        self.now = 0.0
        self._main, self._queue, self._order = getcurrent(), [], count()
        self._threads = {}  # thread -> its owner, and the ticket of its next wakeup

    @property
    def wall(self):
        return EPOCH + self.now

    def spawn(self, function, *arguments, owner=None, delay=0.0):
        thread = greenlet(lambda: function(*arguments), self._main)
        self._threads[thread] = [owner, None]
        self.wake(thread, delay)

    def wake(self, thread, delay=0.0):
        """Set the time at which a thread continues; an earlier setting is void."""
        if thread in self._threads:
            ticket = self._threads[thread][1] = next(self._order)
            heapq.heappush(self._queue, (self.now + delay, ticket, thread))

    def sleep(self, seconds):
        self.wake(getcurrent(), seconds)
        self._main.switch()

    def wait(self, condition, limit=float("inf")):
        """Sleep until a condition holds; return False if that takes longer than the limit."""
        until = self.now + limit
        while not condition():
            if self.now >= until:
                return False
            self.sleep(1.0)
        return True

    def kill(self, owner=None):
        """End an owner's threads, or all. The caller must not be one of them."""
        for thread, (its_owner, _) in list(self._threads.items()):
            if owner in {None, its_owner} and self._threads.pop(thread, None):
                thread.parent = getcurrent()
                thread.throw()

    def run(self, is_over):
        """Run the threads. An exception of one of them ends the run."""
        while not is_over():
            at, ticket, thread = heapq.heappop(self._queue)
            if thread in self._threads and self._threads[thread][1] == ticket:
                self.now = at
                thread.switch()
                if thread.dead:
                    del self._threads[thread]


class Event:
    """`threading.Event`, for one waiter."""

    def __init__(self, clock):
        self._clock, self._is_set, self._waiter = clock, False, None

    def is_set(self):
        return self._is_set

    def clear(self):
        self._is_set = False

    def set(self):
        self._is_set = True
        self._clock.wake(self._waiter)

    def wait(self, seconds):
        if not self._is_set:
            self._waiter = getcurrent()
            self._clock.sleep(seconds)
            self._waiter = None
