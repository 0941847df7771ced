/** Tests how the commands show a field of leases. */
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Leases, Replicated } from "effect-raft"
import * as WorkCluster from "../work/WorkCluster.ts"

class Fleet extends Replicated.Service<Fleet>()("app/Fleet", {
  state: Schema.Struct({ alive: Leases.schema() }),
  commands: { Join: Replicated.command({ payload: { key: Schema.String }, success: Leases.Lease }) },
  queries: {}
}) {
  static readonly layer = Fleet.toLayer(
    { alive: Leases.empty },
    {
      Join: (state, { key }) => {
        const [alive, lease] = Leases.grant(state.alive, key, "1 minute")
        return [{ alive }, lease]
      }
    }
  )
}

it.effect("leases are shown as state, cannot be expired by a call, and are no background work", () =>
  WorkCluster.run(Effect.gen(function*() {
    const { cli } = yield* WorkCluster.make(Fleet.layer)
    const joined = yield* cli("call", "app/Fleet", "Join", `{"key":"ada"}`, "--write")
    assert.include(joined.out, `"token": 1`, joined.err)

    const services = (yield* cli("services")).out
    assert.match(services, /query +alive\.renew .*\n +state +alive rows +Table of 1 row/)
    assert.notInclude(services, "expire")
    assert.match((yield* cli("state", "app/Fleet", "alive", "rows")).out, /key +token +millis\n +ada +1 +60000\n/)

    assert.include((yield* cli("call", "app/Fleet", "alive.renew", `{"key":"ada","token":1}`)).out, "Renewed")
    const expiry = yield* cli("call", "app/Fleet", "alive.expire1", `{"key":"ada","token":1,"term":1}`, "--write")
    assert.strictEqual(expiry.code, 2)
    assert.notMatch(expiry.err, /expire1.*expire1/s)

    for (const command of ["work", "status"]) {
      const { err, out } = yield* cli(command, "--json")
      assert.notMatch(out + err, /outbox|alive/i)
    }
    assert.strictEqual((yield* cli("retry", "app/Fleet.alive", "1")).code, 2)
  })))
