import * as MessageStorageTest from "@effect-raft/testing/MessageStorageTest"
import { Layer } from "effect"
import { MessageStorage, ShardingConfig } from "effect/cluster"
import * as TestStores from "../../../TestStores.ts"

MessageStorageTest.suite("Stores", TestStores.singleNode)
MessageStorageTest.suite("Effect's in-memory store", Layer.provide(MessageStorage.layerMemory, ShardingConfig.layer()))
