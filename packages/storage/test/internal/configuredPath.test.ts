/** Tests data paths that are read from configuration. */
import { assert, describe, it } from "@effect/vitest"
import { Config, ConfigProvider, Effect, Layer } from "effect"
import { Storage } from "effect-raft"
import { mkdirSync, readdirSync } from "node:fs"
import { join } from "node:path"
import { temporaryDirectory } from "../../../../test/fixtures/temporaryDirectory.ts"
import { FileStorage } from "../../src/index.ts"
import { configuredPath } from "../../src/internal/configuredPath.ts"
import * as SqliteStorage from "../../src/SqliteStorage.ts"
import { identity } from "../workload.ts"

const configured = Config.String("PLACE")

const storages = {
  FileStorage: FileStorage.layerConfig({ directory: configured }),
  SqliteStorage: SqliteStorage.layerConfig({ file: configured })
}

describe("a configured path", () => {
  for (const [name, storage] of Object.entries(storages)) {
    it.effect(`has surrounding quotes stripped: ${name}`, () =>
      Effect.gen(function*() {
        const directory = yield* temporaryDirectory
        const open = (path: string) =>
          Effect.flatMap(Storage.Storage, (storage) => storage.open(identity)).pipe(
            Effect.provide(Layer.provide(storage, ConfigProvider.layer(ConfigProvider.fromEnvRecord({ PLACE: path }))))
          )
        yield* open(`"${join(directory, "data")}"`)
        assert.include(readdirSync(directory), "data")
      }))
  }

  it.effect("is used unchanged if it already exists", () =>
    Effect.gen(function*() {
      const path = join(yield* temporaryDirectory, "data ")
      assert.notStrictEqual(configuredPath(path), path)
      mkdirSync(path)
      assert.strictEqual(configuredPath(path), path)
    }))
})
