"""Roles and grants, as CassandraAuthorizer enforces them. A resource is (), (keyspace,) or (keyspace, table)."""

from statement import Bad

PERMISSIONS = ("CREATE", "ALTER", "DROP", "SELECT", "MODIFY")
PAXOS = "$paxos"
UNAUTHORIZED, BAD_CREDENTIALS = 0x2100, 0x100


def shown(resource):
    return f"<{('all keyspaces', 'keyspace ', 'table ')[len(resource)]}{'.'.join(resource)}>"


def needs(said, keyspace):
    """The (permission, resource) pairs that a statement requires."""
    verb, _, what = said["do"].partition(" ")
    if verb == "use":
        return []
    space, table = said.get("table") or (said["name"], None)
    resource = (space or keyspace, table) if table else (space,)
    if verb == "create":
        return [("CREATE", resource[:-1])]
    if what or verb == "select":
        return [(verb.upper(), resource)]
    return [("MODIFY", resource)] + ([("SELECT", resource)] if said.get("if") else [])


def is_public(resource):
    return resource[:1] == ("system_schema",) or resource in (("system", "local"), ("system", "peers"))


class Access:
    """The user of the command line is the superuser. Without one, nobody logs in and everything is allowed."""

    def __init__(self, options):
        self.options, self.passwords, self.grants = options, {}, set()

    def log_in(self, token):
        _, user, password = token.decode().split("\0")
        if password != (self.passwords | {self.options.user: self.options.password}).get(user):
            raise Bad("Username and/or password are incorrect", BAD_CREDENTIALS)
        return user

    def check(self, user, said, keyspace):
        superuser = user == self.options.user
        if said["do"] == "role":
            if not superuser:
                raise Bad(f"User {user} has no AUTHORIZE permission on <all roles> or any of its parents", UNAUTHORIZED)
            return
        for permission, resource in needs(said, keyspace):
            is_paxos = len(resource) == 2 and resource[1].endswith(PAXOS)
            if is_paxos and permission in ("ALTER", "DROP"):
                raise Bad(f"Cannot {permission} {shown(resource)}", UNAUTHORIZED)
            if superuser or (permission == "SELECT" and is_public(resource)):
                continue
            if is_paxos:
                raise Bad(f"Only superusers are allowed to {permission} {shown(resource)}", UNAUTHORIZED)
            if not any((user, permission, resource[:n]) in self.grants for n in range(3)):
                text = f"User {user} has no {permission} permission on {shown(resource)} or any of its parents"
                raise Bad(text, UNAUTHORIZED)

    def created(self, user, resource):
        """The creator of a keyspace or table gets every permission on it."""
        self.grants |= {(user, permission, resource) for permission in PERMISSIONS}

    def change(self, said):
        """CREATE ROLE, GRANT and REVOKE."""
        if "password" in said:
            self.passwords[said["role"]] = said["password"]
        elif said["role"] not in self.passwords:
            raise Bad(f"Role {said['role']} doesn't exist.", 0x2200)
        elif said["grants"]:
            self.grants.add((said["role"], said["permission"], said["resource"]))
        else:
            self.grants.discard((said["role"], said["permission"], said["resource"]))
