/** The auctions example must reach the same state from the log and the snapshots of its released source. */
import * as ReleaseTest from "@effect-raft/testing/ReleaseTest"
import { cpSync } from "node:fs"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { Auctions } from "../../examples/auctions/src/service/Auctions.ts"
import { latest, results, unpack } from "../released/Release.ts"

// Outside the folder of the release, the source imports the current packages.
const folder = join(results, "auctionsExample")
cpSync(join(unpack(latest), "examples/auctions"), folder, { recursive: true })
const released: { readonly Auctions: { readonly layer: ReleaseTest.Services } } = await import(
  /* @vite-ignore */ pathToFileURL(join(folder, "service/Auctions.ts")).href
)

ReleaseTest.suite(released.Auctions.layer, Auctions.layer, { rounds: 2 })
