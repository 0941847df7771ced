/** The job queue example must reach the same state from the log and the snapshots of its released source. */
import * as ReleaseTest from "@effect-raft/testing/ReleaseTest"
import { copyFileSync, mkdirSync } from "node:fs"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { Jobs } from "../../examples/jobs/src/Jobs.ts"
import { results, unpack } from "../released/Release.ts"

// Outside the folder of 0.7.0, the last release without a table, the source imports the current packages.
const folder = join(results, "jobsExample")
mkdirSync(folder, { recursive: true })
copyFileSync(join(unpack("c3a3909"), "examples/jobs/Jobs.ts"), join(folder, "Jobs.ts"))
const released: { readonly Jobs: { readonly layer: ReleaseTest.Services } } = await import(
  /* @vite-ignore */ pathToFileURL(join(folder, "Jobs.ts")).href
)

ReleaseTest.suite(released.Jobs.layer, Jobs.layer, { rounds: 2, requireSuccess: true })
