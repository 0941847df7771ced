/** Writes a released version's unfinished workload to the folder given as the argument: see `archiveDisks.ts`. */
import { Effect } from "effect"
import { cpSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { node, start } from "./StoredWork.ts"

const [target = ""] = process.argv.slice(2)
const directory = mkdtempSync(join(tmpdir(), "work-"))

const copy = Effect.sync(() => cpSync(directory, join(target, "stores"), { recursive: true }))
await Effect.runPromise(Effect.provide(Effect.andThen(start, copy), node(directory)))
rmSync(directory, { recursive: true })
