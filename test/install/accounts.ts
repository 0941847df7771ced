/** Runs a copy of the accounts example as a single node, and reads its database through the installed CLI. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { cpSync } from "node:fs"
import { join } from "node:path"
import { freePorts } from "../fixtures/freePorts.ts"
import { root } from "../released/Release.ts"
import * as Application from "../stacks/Application.ts"

export const runAccounts = Effect.fnUntraced(function*(cwd: string) {
  cpSync(join(root, "examples/accounts/src"), join(cwd, "src"), { recursive: true })
  const [raft, http] = yield* freePorts(2)
  const variables = { RAFT_TCP_LISTEN: `127.0.0.1:${raft}`, DATA: "bank", HOST: "127.0.0.1", PORT: `${http}` }
  const { awaitOutput } = yield* Application.start(cwd, ["node", "src/node.ts"], variables)

  const send = (method: string, path: string, body: unknown) =>
    Effect.promise(async () => {
      const request = { method, headers: { "content-type": "application/json" }, body: JSON.stringify(body) }
      return (await fetch(`http://127.0.0.1:${http}${path}`, request)).json()
    })

  yield* awaitOutput("Listening on http")
  for (const owner of ["Ada", "Grace"]) yield* send("POST", "/accounts", { owner, balance: 100 })
  const sender = yield* send("PUT", "/transfers/rent", { from: 1, to: 2, amount: 30 })
  assert.deepStrictEqual(sender, { id: 1, owner: "Ada", balance: 70 })
  yield* awaitOutput("sent the receipt for transfer rent")
  yield* awaitOutput("recorded the daily total")

  const cli = (...args: ReadonlyArray<string>) =>
    Application.run(cwd, ["effect-raft", ...args, "--nodes", `127.0.0.1:${raft}`])
  assert.include(yield* cli("sql", "SELECT owner, balance FROM accounts", "--csv"), `"Grace",130`)
  assert.include(yield* cli("sql", "export", "exported.db"), "Exported the database")
}, Effect.scoped)
