/** Runs a copy of the auctions example as a single node, and uses its service through the installed CLI. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { cpSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { freePorts } from "../fixtures/freePorts.ts"
import { root } from "../released/Release.ts"
import * as Application from "../stacks/Application.ts"

export const runAuctions = Effect.fnUntraced(function*(cwd: string) {
  cpSync(join(root, "examples/auctions/src"), join(cwd, "src"), { recursive: true })
  const [raft, http] = yield* freePorts(2)
  const [cluster, url] = [{ RAFT_MEMBERS: `n1=127.0.0.1:${raft}` }, `http://127.0.0.1:${http}`]
  const server = yield* Application.start(cwd, ["node", "src/node.ts"], {
    ...cluster,
    RAFT_ID: "n1",
    RAFT_TCP_LISTEN: `127.0.0.1:${raft}`,
    PORT: `${http}`,
    WEBHOOK_URL: `${url}/no-webhook`
  })
  yield* server.eventually("the node is ready", async () => assert.isTrue((await fetch(`${url}/ready`)).ok))

  const cli = (command: string, ...args: ReadonlyArray<string>) =>
    Application.run(cwd, ["effect-raft", command, "example/Auctions", ...args], cluster)
  const create = (name: string, fields: object) => {
    const payload = JSON.stringify({ ...fields, request: { key: name, fingerprint: name } })
    return Effect.map(cli("call", name, payload, "--write"), (reply) => String(JSON.parse(reply)))
  }
  const seller = yield* create("OpenAccount", { account: { name: "Ann" } })
  const closesAt = new Date(Date.now() + 3_600_000).toISOString()
  const id = yield* create("CreateListing", {
    listing: { seller, title: "A lamp", tags: ["home", "light"], startingPrice: 1000, closesAt }
  })

  const page = yield* Effect.promise(async () => (await fetch(`${url}/listings?tag=home&limit=10`)).text())
  assert.include(page, id)
  assert.include(yield* cli("state", "listings", "--index", "byTag", "--prefix", "light"), id)
  yield* cli("export", "auctions.jsonl")
  assert.include(readFileSync(join(cwd, "auctions.jsonl"), "utf8"), closesAt)
}, Effect.scoped)
