import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import * as StorageTest from "@effect-raft/testing/StorageTest"
import { Effect, Layer } from "effect"
import { readFileSync, writeFileSync } from "node:fs"
import { idleThreads } from "./IdleThreads.ts"
import { newFile } from "./sqliteFile.ts"

const layerOf = (file: string) => Layer.provide(SqliteStorage.layer({ file }), idleThreads)

StorageTest.suite("SqliteStorage", Effect.map(newFile, layerOf))

/** Corrupts one byte of every copy of the entry in the file. */
const damage = (file: string, index: number) =>
  Effect.sync(() => {
    const bytes = readFileSync(file)
    const text = `entry ${index} of term`
    for (let offset = bytes.indexOf(text); offset >= 0; offset = bytes.indexOf(text)) bytes[offset] = 0
    writeFileSync(file, bytes)
  })

StorageTest.damageSuite(
  "SqliteStorage",
  Effect.map(newFile, (file) => ({
    layer: layerOf(file),
    damage: (index) => damage(file, index)
  }))
)
