/** Resumes a workload that a released version left unfinished in `@effect-raft/stores`. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { cpSync, existsSync } from "node:fs"
import { join } from "node:path"
import { temporaryDirectory } from "../fixtures/temporaryDirectory.ts"
import { releases, unpack } from "../released/Release.ts"
import { node, resume } from "./StoredWork.ts"

/** The versions that include the package. */
const disks = releases.map((release) => [release, join(unpack(`${release}-disks`), "stores")] as const)
  .filter(([, disk]) => existsSync(disk))

it.live.each(disks)(
  "a workload started by %s resumes without repeating any step",
  ([, disk]) =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      cpSync(disk, directory, { recursive: true })
      assert.deepStrictEqual(yield* Effect.provide(resume, node(directory)), {
        text: "“é𝄞”",
        bytes: [0, 200, 255],
        job: "second",
        tokensLeft: 1,
        signed: ["a letter is signed", "a bill is signed"],
        orders: ["quick: at once", "asks: approved"],
        done: ["ship asks"]
      })
    }).pipe(Effect.scoped)
)
