"""Define the ways in which a database can fail to answer. No message quotes a row."""


class DatabaseError(Exception):
    """A failure that is no damage. `code` is the engine's own, if it gave one."""

    problem = "unsupported"

    def __init__(self, detail: str, code: str = "") -> None:
        super().__init__(detail)
        self.code = code


class Unavailable(DatabaseError):
    """The server is not running, or does not accept clients yet."""

    problem = "unavailable"


class Denied(DatabaseError):
    """The login was refused."""

    problem = "denied"


class WrongRoute(Denied):
    """The login was refused because of the address that it came from."""


class Missing(DatabaseError):
    """The file, database or table does not exist."""

    problem = "missing"


class Forbidden(DatabaseError):
    """The account lacks a privilege."""


class Corrupt(DatabaseError):
    """The engine reports damaged data."""
