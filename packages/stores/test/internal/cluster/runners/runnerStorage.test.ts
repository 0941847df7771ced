import * as RunnerStorageTest from "@effect-raft/testing/RunnerStorageTest"

import * as TestStores from "../../../TestStores.ts"

RunnerStorageTest.suite("Stores", TestStores.singleNode, { lockExpiration: "35 seconds" })
