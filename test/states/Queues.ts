/** A service with a queue, as a state machine that takes commands in their log format. */
import { Effect, Schema, Stream } from "effect"
import * as Outbox from "effect-raft/Outbox"
import * as Replicated from "effect-raft/Replicated"

const Jobs = Outbox.schema(Schema.String, { success: Schema.Int, error: Schema.String })
const State = Schema.Struct({ jobs: Jobs, outcomes: Schema.Array(Schema.String) })
const id = { id: Schema.Int }

const { toLayer } = Replicated.Service()("test/Queues", {
  state: State,
  commands: {
    Add: Replicated.command({ payload: { item: Schema.String, group: Schema.NullOr(Schema.String), at: Schema.Int } }),
    Cancel: Replicated.command({ payload: id }),
    Retry: Replicated.command({ payload: id }),
    CancelGroup: Replicated.command({ payload: { group: Schema.String } }),
    Reset: Replicated.command({}),
    Read: Replicated.command({ success: Schema.Unknown })
  },
  queries: {}
})

const layer = toLayer(
  { jobs: Outbox.empty(Jobs), outcomes: [] },
  {
    Add: (state, { item, ...options }) => [{ ...state, jobs: Outbox.add(state.jobs, item, options) }, undefined],
    Cancel: (state, { id }) => [{ ...state, jobs: Outbox.cancel(state.jobs, id) }, undefined],
    Retry: (state, { id }) => [{ ...state, jobs: Outbox.retry(state.jobs, id) }, undefined],
    CancelGroup: (state, { group }) => [{ ...state, jobs: Outbox.cancelGroup(state.jobs, group) }, undefined],
    Reset: (state) => [{ ...state, jobs: Outbox.empty(Jobs) }, undefined],
    Read: (state) => [{ ...state, outcomes: [] }, Schema.encodeSync(Schema.toCodecJson(State))(state)]
  },
  { onOutcome: { jobs: (state, outcome) => ({ ...state, outcomes: [...state.outcomes, JSON.stringify(outcome)] }) } }
)

/** A line of a history: a command with its time and reply, or a snapshot of the state at that point. */
export type Line =
  | { readonly now: number; readonly command: unknown; readonly reply: unknown }
  | { readonly snapshot: ReadonlyArray<string> }

/** Starts with all capabilities, unless `agreed` lists them. */
export const start = Effect.fnUntraced(function*(agreed?: ReadonlyArray<string>) {
  const machine = yield* layer.machine
  const capabilities = agreed ?? machine.abilities ?? []
  yield* machine.agree?.(capabilities) ?? Effect.void
  let index = 0
  return {
    capabilities,
    /** Returns the JSON of the reply. */
    apply: (command: unknown, now: number) =>
      Effect.suspend(() => {
        const payload = new TextEncoder().encode(JSON.stringify(command))
        return machine.apply([{ position: { term: 1, index: ++index }, payload, now }])
      }).pipe(Effect.map(([reply]): unknown => JSON.parse(JSON.stringify(reply ?? null)))),
    snapshot: Effect.flatMap(machine.snapshot, Stream.runCollect).pipe(
      Effect.map((chunks) => chunks.map((chunk) => Buffer.from(chunk).toString("base64")))
    ),
    restore: (chunks: ReadonlyArray<string>) =>
      machine.restore(Stream.fromIterable(chunks.map((chunk) => Buffer.from(chunk, "base64"))))
  }
})
