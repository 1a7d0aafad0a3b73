"""A database user who is not a superuser, on the simulator. scylla_test.py runs GrantTests on a real node."""


import servers
from database_grants import GrantTests
from database_user import PASSWORD, SUPERUSER, DatabaseUser


class Simulated(GrantTests, DatabaseUser):
    replicas = 3

    def setUp(self):
        self.simulate("--user", SUPERUSER, "--password", PASSWORD)


if __name__ == "__main__":
    servers.main()
