import sys

from windlass_lib import locks
from windlass_lib.leftovers import task

from ..lock import LOCK
from . import caches, storage

# Plain files go first, because Docker needs some room to remove anything.
FINDERS: list[task.Finder] = [caches.old_sources, storage.find, storage.saved_data, caches.unused_images, caches.build_cache]

sys.exit(task.main(lambda: FINDERS, lambda: locks.on_file(LOCK, busy="the stacks are being changed; try again afterwards")))
