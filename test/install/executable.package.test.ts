/** Tests the installed executable, which contains its dependencies. */
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { cpSync, existsSync, globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { temporaryDirectory } from "../fixtures/temporaryDirectory.ts"
import * as Application from "../stacks/Application.ts"
import * as Installation from "./Installation.ts"

const installed = Effect.map(Installation.shared, (project) => join(project, "node_modules/@effect-raft/cli"))

const decodeMap = Schema.decodeSync(Schema.fromJsonString(Schema.Struct({ sources: Schema.Array(Schema.String) })))

/** The modules of the executable, according to its source maps. */
const sourcesIn = (cli: string): ReadonlyArray<string> =>
  globSync(join(cli, "bundle/main*.js.map")).flatMap((map) => decodeMap(readFileSync(map, "utf8")).sources)

it.live("runs an SQL command and its child process without any other package", () =>
  Effect.gen(function*() {
    const [cli, directory] = [yield* installed, yield* temporaryDirectory]
    for (const name of ["package.json", "bundle"]) cpSync(join(cli, name), join(directory, name), { recursive: true })
    const database = new DatabaseSync(join(directory, "app.db"))
    database.exec("CREATE TABLE notes (id INTEGER PRIMARY KEY, text TEXT); INSERT INTO notes VALUES (1, 'first')")
    database.close()
    const output = yield* Application.run(directory, [
      "node",
      "bundle/main.js",
      "sql",
      "import",
      "app.db",
      "app.backup"
    ])
    assert.include(output, "Imported app.db into the backup app.backup")
  }), 900_000)

it.live("has the license of every other project's package that it contains", () =>
  Effect.map(installed, (cli) => {
    const contained = new Set(sourcesIn(cli).flatMap((path) => /^(?:@[^/]+\/)?[^./][^/]*(?=\/)/.exec(path) ?? []))
    const licenses = readFileSync(join(cli, "bundle/main.LICENSES.txt"), "utf8")
    assert.sameMembers(
      licenses.match(/(?<=^==== )\S+/gm) ?? [],
      [...contained].filter((name) => !name.includes("effect-raft"))
    )
    assert.include(licenses, readFileSync(join(cli, "../../effect/LICENSE"), "utf8").trim())
  }), 900_000)

it.live(
  "has source maps that lead to its own sources, and name the packages of other modules",
  () =>
    Effect.map(installed, (cli) => {
      const sources = sourcesIn(cli)
      assert.includeMembers([...sources], ["../src/main.ts", "effect-raft/src/Operator.ts", "effect/dist/Effect.js"])
      assert.isEmpty(sources.filter((path) => /^[./]/.test(path) && !existsSync(join(cli, "bundle", path))))
    }),
  900_000
)
