import { assert, describe, it } from "@effect/vitest"
import { layers } from "./layers.ts"
import { stabilityOf } from "./stability.ts"

const manifest = JSON.stringify({ dependencies: { "effect-raft": "*" }, peerDependencies: { effect: "*" } })

/** Effect with three modules of different stability. */
const effect = new Map([
  ["Schema.ts", "/** @stability stable */\n\n/** @stability unstable */\nexport const MacKey = 1"],
  ["Effect.ts", "/** @stability stable */"],
  ["Function.ts", "/** @stability stable */"],
  ["FileSystem.ts", "/** @stability unstable */"],
  ["schema/SchemaJITCompiler.ts", "/** @stability unstable */"]
])
const stability = stabilityOf((path) => effect.get(path))

/** What `layers` finds in these files, as it is printed. */
const faults = (files: Readonly<Record<string, string>>): ReadonlyArray<string> => {
  const manifests = ["raft", "storage", "transport", "testing"].map((
    name
  ) => [`packages/${name}/package.json`, manifest])
  const sources = new Map<string, string>()
  for (const [file = "", text = ""] of [...manifests, ...Object.entries(files)]) sources.set(file, text)
  return layers(sources, stability).map(({ file, line, sentence }) => `${file}:${line}: ${sentence}`)
}

describe("layers", () => {
  it("accepts imports from lower layers", () => {
    assert.deepStrictEqual(
      faults({
        "packages/raft/src/Raft.ts":
          `import { Effect, pipe } from "effect"\nimport * as loop from "./internal/loop.ts"`,
        "packages/raft/src/internal/driver/loop.ts": `import { step } from "../../engine/Step.ts"`,
        "packages/raft/src/engine/Step.ts": `import * as Election from "./rules/Election.ts"`,
        "packages/raft/src/engine/rules/election/Election.ts": `import type { State } from "../data/State.ts"`,
        "packages/raft/src/engine/data/State.ts": `import { Schema } from "effect"`,
        "packages/storage/src/FileStorage.ts": `import { Storage } from "effect-raft"\nimport "node:fs"`
      }),
      []
    )
  })

  it("finds a file of the engine that imports a later one", () => {
    assert.deepStrictEqual(
      faults({
        "packages/raft/src/engine/data/Log.ts": `// §\nimport type { Next } from "./Next.ts"`,
        "packages/raft/src/engine/data/Next.ts": ""
      }),
      ["packages/raft/src/engine/data/Log.ts:2: imports data/Next, which comes after data/Log in the engine's order"]
    )
  })

  it("finds a public module that users cannot import by its name", () => {
    const exports = { "./Map": "./src/Map.ts", "./*": "./src/deprecated/*.ts" }
    const publishConfig = { exports: { "./Map": "./dist/Map.js", "./*": "./dist/deprecated/*.js" } }
    const places = "exports and publishConfig.exports in packages/storage/package.json"
    assert.deepStrictEqual(
      faults({
        "packages/storage/package.json": JSON.stringify({ exports, publishConfig }),
        "packages/storage/src/Map.ts": "",
        "packages/storage/src/New.ts": "",
        "packages/storage/src/internal/New.ts": "",
        "packages/storage/src/deprecated/Map.ts": "",
        "packages/storage/src/deprecated/Old.ts": ""
      }),
      [
        `packages/storage/src/New.ts:1: ${places} do not both lead from ./New to it`,
        `packages/storage/src/deprecated/Map.ts:1: ${places} do not both lead from ./Map to it`
      ]
    )
  })

  it("finds a file that the tables do not name", () => {
    assert.deepStrictEqual(
      faults({
        "packages/raft/src/engine/Gossip.ts": "",
        "packages/raft/src/Server.ts": "",
        "packages/web/src/Page.ts": ""
      }),
      [
        "packages/raft/src/engine/Gossip.ts:1: Gossip has no place in the engine's order in scripts/layers.ts",
        "packages/raft/src/Server.ts:1: Server has no place among the storeys of scripts/layers.ts",
        "packages/web/src/Page.ts:1: packages/web has no place among the packages of scripts/layers.ts"
      ]
    )
  })

  it("finds an engine that imports what runs effects", () => {
    assert.deepStrictEqual(
      faults({ "packages/raft/src/engine/data/Log.ts": `import { Effect } from "effect"` }),
      ["packages/raft/src/engine/data/Log.ts:1: imports Effect of effect, and the engine imports only data and Schema"]
    )
  })

  it("finds a contract that imports the driver, and an engine that imports a contract", () => {
    assert.deepStrictEqual(
      faults({
        "packages/raft/src/Storage.ts": `export * from "./internal/driver/logWriter.ts"`,
        "packages/raft/src/engine/data/Log.ts": `export const late = () => import("../../Storage.ts")`
      }),
      [
        "packages/raft/src/Storage.ts:1: imports internal/driver/logWriter, which stands above it",
        "packages/raft/src/engine/data/Log.ts:1: imports Storage, which stands above it"
      ]
    )
  })

  it("finds a folder of the core that imports from one above it, also a mere type, and a folder without a place", () => {
    assert.deepStrictEqual(
      faults({
        "packages/raft/src/internal/driver/applier.ts":
          `import type { Ledger } from "../commands/sessions/sessionTable.ts"`,
        "packages/raft/src/internal/commands/sessions/sessionTable.ts": `export * from "../../primitives/defects.ts"`,
        "packages/raft/src/internal/extras/more.ts": ""
      }),
      [
        "packages/raft/src/internal/driver/applier.ts:1: imports internal/commands/sessions/sessionTable, which stands above it",
        "packages/raft/src/internal/extras/more.ts:1: internal/extras/more has no place among the storeys of scripts/layers.ts"
      ]
    )
  })

  it("finds a core that imports Node or unstable modules of Effect", () => {
    assert.deepStrictEqual(
      faults({
        "packages/raft/src/Raft.ts": [
          `import { readFileSync } from "node:fs"`,
          `import { FileSystem, Schema } from "effect"`,
          `export const key = Schema.MacKey`,
          `export type Key = import("effect/FileSystem").File`
        ].join("\n")
      }),
      [
        "packages/raft/src/Raft.ts:1: imports node:fs, and packages/raft may not",
        "packages/raft/src/Raft.ts:2: imports FileSystem of effect, and effect does not call it stable",
        "packages/raft/src/Raft.ts:4: imports effect/FileSystem, and effect does not call it stable",
        "packages/raft/src/Raft.ts:3: uses Schema.MacKey, and effect does not call it stable"
      ]
    )
  })

  it("lets one file import Effect's compiler of schemas by `import()`", () => {
    const inTime = `import { enable } from "effect/schema/SchemaJITCompiler"`
    const late = `export const compiler = () => import("effect/schema/SchemaJITCompiler")`
    const sentence = "imports effect/schema/SchemaJITCompiler, and effect does not call it stable"
    assert.deepStrictEqual(faults({ "packages/raft/src/internal/service/codec/compiledParsers.ts": late }), [])
    assert.deepStrictEqual(
      faults({ "packages/raft/src/internal/service/codec/codecs.ts": late }),
      [`packages/raft/src/internal/service/codec/codecs.ts:1: ${sentence}`]
    )
    assert.deepStrictEqual(
      faults({ "packages/raft/src/internal/service/codec/compiledParsers.ts": inTime }),
      [`packages/raft/src/internal/service/codec/compiledParsers.ts:1: ${
        sentence.replace("imports", "imports enable of")
      }`]
    )
  })

  it("finds an adapter that imports another one, or the inside of the core", () => {
    assert.deepStrictEqual(
      faults({
        "packages/storage/src/FileStorage.ts": `import "@effect-raft/transport"`,
        "packages/storage/src/SqliteStorage.ts": `import "effect-raft/internal/writer"`,
        "packages/transport/src/TcpTransport.ts": `import "../../raft/src/Raft.ts"`,
        "packages/transport/src/Wire.ts": `import "@effect/platform-node/NodeSocket"`
      }),
      [
        "packages/storage/src/FileStorage.ts:1: imports @effect-raft/transport, and packages/storage may not",
        "packages/storage/src/SqliteStorage.ts:1: imports effect-raft/internal/writer, which is not public",
        "packages/transport/src/TcpTransport.ts:1: imports ../../raft/src/Raft.ts, outside of packages/transport/src",
        "packages/transport/src/Wire.ts:1: imports @effect/platform-node, which packages/transport/package.json does not"
        + " name as a dependency"
      ]
    )
  })

  it("finds files that import each other, even for types", () => {
    assert.deepStrictEqual(
      faults({
        "packages/storage/src/A.ts": `import type { B } from "./B.ts"`,
        "packages/storage/src/B.ts": `import { a } from "./A.ts"`
      }),
      [
        "packages/storage/src/B.ts:1: closes a circle: packages/storage/src/A.ts → packages/storage/src/B.ts"
        + " → packages/storage/src/A.ts"
      ]
    )
  })
})
