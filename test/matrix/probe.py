"""What a feature adds to the matrix of operations."""

ALL = []


class Probe:
    """A subclass sets up one feature through the public API, and says what its user sees.  Each has its own owners."""

    kinds = ()  # of the documents that its set-up makes the server write

    def __init_subclass__(cls):
        ALL.append(cls)

    def __init__(self, installation):
        self.it = installation

    def set_up_earlier(self):
        """Runs on the first day, ten weeks before set_up()."""

    def set_up(self):
        """Runs today."""

    def look(self):
        """Returns named facts.  It may be called any number of times."""
        raise NotImplementedError


def pick(row, *names):
    return {name: row.get(name) for name in names}


def subject_of(key):
    return "key:" + key.split("_")[2]
