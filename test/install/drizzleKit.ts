/** Generates two migrations with drizzle-kit, and applies each, in a project that has installed the packages. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { globSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { freePorts } from "../fixtures/freePorts.ts"
import { root } from "../released/Release.ts"
import * as Application from "../stacks/Application.ts"

export const runDrizzleKit = Effect.fnUntraced(function*(directory: string) {
  const [port] = yield* freePorts(1)
  const source = readFileSync(join(import.meta.dirname, "drizzleProgram.ts"), "utf8")
  writeFileSync(join(directory, "main.ts"), source.replace("drizzle-orm-stable", "drizzle-orm"))
  const schema = readFileSync(join(root, "packages/sql/test/drizzleKit/schema.ts"), "utf8")
  // Adding the defaults rebuilds the tables.
  for (const [at, version] of [schema.replace(/\.default\(\w+\)/g, ""), schema].entries()) {
    writeFileSync(join(directory, "schema.ts"), version)
    yield* Application.run(directory, ["drizzle-kit", "generate", "--dialect=sqlite", "--schema=schema.ts"])
    assert.lengthOf(globSync("drizzle/*.sql", { cwd: directory }), at + 1)
    assert.include(yield* Application.run(directory, ["node", "main.ts", `127.0.0.1:${port}`]), `posts: ${at + 1}`)
  }
})
