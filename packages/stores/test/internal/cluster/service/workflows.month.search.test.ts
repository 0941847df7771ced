/**
 * A month of steady work, or a few days without `SEED`. The cluster stores no more at the end than after the first
 * days.
 */
import { assert, it } from "@effect/vitest"
import { Cron, Effect, Layer, Schema } from "effect"
import { MemoryNetwork, MemoryStorage, RaftConfig, Replicated } from "effect-raft"
import { ClusterCron, ClusterWorkflowEngine, RunnerHealth, Runners, Sharding, ShardingConfig } from "effect/cluster"
import { Activity, DurableClock, DurableDeferred, Workflow } from "effect/workflow"
import * as Seeds from "../../../../../../test/fixtures/Seeds.ts"
import { overDays } from "../../../../../../test/fixtures/VirtualTime.ts"
import * as Stores from "../../../../src/index.ts"
import { Mailboxes } from "../../../../src/internal/cluster/service/mailboxesService.ts"

const Approval = DurableDeferred.make("Approval", { success: Schema.String })
const Holiday = Workflow.make("Holiday", {
  payload: { id: Schema.String },
  success: Schema.String,
  idempotencyKey: ({ id }) => id
})

/** Waits for an approval, with a timeout of 30 days. */
const holidays = Holiday.toLayer(Effect.fnUntraced(function*({ id }) {
  yield* Activity.make({ name: "ask", execute: Effect.void })
  return yield* DurableDeferred.raceAll({
    name: "answer",
    success: Schema.String,
    error: Schema.Never,
    effects: [
      DurableDeferred.await(Approval),
      Effect.as(DurableClock.sleep({ name: "no answer", duration: "30 days" }), `${id} has no answer`)
    ]
  })
}))

const report = ClusterCron.make({ name: "report", cron: Cron.parseUnsafe("0 12 * * *"), execute: Effect.void })

/** Long polling intervals keep the simulated month fast. */
const config = ShardingConfig.layer({
  shardsPerGroup: 3,
  shardLockExpiration: "1 day",
  shardLockRefreshInterval: "6 hours",
  entityMessagePollInterval: "1 hour",
  entityReplyPollInterval: "1 hour",
  refreshAssignmentsInterval: "1 hour",
  runnerHealthCheckInterval: "1 day"
})
const node = Replicated.node(Stores.services, { id: "n1", bootstrap: { members: [{ id: "n1", address: "n1" }] } })
const layer = Layer.merge(holidays, report).pipe(
  Layer.provideMerge(ClusterWorkflowEngine.layer),
  Layer.provideMerge(Sharding.layer),
  Layer.provide([Runners.layerNoop, RunnerHealth.layerNoop]),
  Layer.provide(Stores.layerStores({ lockExpiration: "1 day", workflowRetention: "6 hours" })),
  Layer.provideMerge(node),
  Layer.provide([Layer.fresh(MemoryStorage.layer), MemoryNetwork.layerTransport]),
  Layer.provide(Layer.fresh(MemoryNetwork.layer())),
  Layer.provide([config, RaftConfig.layer({ heartbeatInterval: 600_000, electionTimeout: 1_800_000 })])
)

it.effect("weeks of workflows with timers and of cron jobs do not grow the state", () =>
  Effect.gen(function*() {
    const mailboxes = yield* Mailboxes
    const threeDays = Effect.fnUntraced(function*(id: string) {
      const executionId = yield* Holiday.execute({ id }, { discard: true })
      yield* Effect.sleep("1 hour")
      assert.isAbove(yield* mailboxes.Size(), 3)
      const token = DurableDeferred.tokenFromExecutionId(Approval, { workflow: Holiday, executionId })
      yield* DurableDeferred.succeed(Approval, { token, value: "enjoy it" })
      yield* Effect.sleep("71 hours")
      return yield* mailboxes.Size()
    })
    const [first = assert.fail(), ...others] = yield* Effect.forEach(
      Array.from({ length: Seeds.amount(3, 11, 2) }, (_, number) => String(number)),
      threeDays
    )
    assert.isAtMost(Math.max(...others), first)
  }).pipe(Effect.provide(layer), overDays))
