/** Follows the printed remedies word for word, and rolls the resulting release out on three nodes. */
import { TestCluster } from "@effect-raft/testing"
import * as ReleaseTest from "@effect-raft/testing/ReleaseTest"
import { assert, it } from "@effect/vitest"
import { Effect, Exit, Layer, Result, Schema } from "effect"
import { Raft, Replicated } from "effect-raft"
import * as Logs from "../fixtures/Logs.ts"

const State = Schema.Struct({ earned: Schema.Int, open: Schema.Int, expiresAt: Schema.NullOr(Schema.Finite) })
type State = typeof State.Type

/** The handlers share a fee. `Pay` succeeds only after `Place`, and `Cancel` does not use the fee. */
const handlersWith = (fee: number) => ({
  Place: (state: State, _payload: unknown, _at: unknown, now: number) =>
    [{ earned: state.earned + fee, open: state.open + 2, expiresAt: now + 500 }, undefined] as const,
  Pay: (state: State) =>
    state.open === 0
      ? Result.fail("none")
      : [{ ...state, earned: state.earned + fee, open: state.open - 1 }, undefined] as const,
  Cancel: (state: State) => [{ ...state, open: 0 }, undefined] as const
})

const dueWith = (fee: number) => ({
  due: ({ expiresAt }: State) => expiresAt ?? Infinity,
  onDue: (state: State): State => ({ ...state, earned: state.earned - fee, expiresAt: null })
})

type Tag = "Place" | "Pay" | "Cancel"

interface Release {
  readonly fee: number
  readonly versions?: Partial<Record<string, number>>
  readonly previous?: ReadonlyArray<string>
  readonly options?: Replicated.LayerOptions<State>
}

const shopOf = (versions: Release["versions"] = {}, id = "app/Shop") =>
  Replicated.Service()(id, {
    state: State,
    commands: {
      Place: Replicated.command({ version: versions["Place"] }),
      Pay: Replicated.command({ version: versions["Pay"], error: Schema.String }),
      Cancel: Replicated.command({ version: versions["Cancel"] })
    },
    queries: {}
  })

const deployed: Release = { fee: 5, options: dueWith(5) }

const layerOf = ({ fee, options, previous = [], versions }: Release, id?: string) => {
  const { Cancel, Pay, Place } = handlersWith(deployed.fee)
  const kept = <A>(tag: Tag, handler: A) => previous.includes(tag) ? handler : undefined
  return shopOf(versions, id).toLayer({ earned: 0, open: 0, expiresAt: null }, handlersWith(fee), {
    ...options,
    previous: { Place: kept("Place", Place), Pay: kept("Pay", Pay), Cancel: kept("Cancel", Cancel) }
  })
}

/** Makes each change that the message names, and no other. */
const follow = (message: string, release: Release): Release => {
  const versions = [...message.matchAll(/`version: (\d+)` on (\w+)/g)].map(([, version, tag]) => [tag, Number(version)])
  const [, dueVersion] =
    /`dueVersion: (\d+)`, and keep the deployed `due` and `onDue` as `previousDue`/.exec(message) ?? []
  const isDisabled = message.includes("`due: () => Infinity` and `onDue: (state) => state`")
  return {
    ...release,
    versions: { ...release.versions, ...Object.fromEntries(versions) },
    previous: /`previous: \{ (.*?) \}`/.exec(message)?.[1]?.match(/\w+(?=: handler)/g) ?? [],
    options: {
      ...release.options,
      ...isDisabled && { due: () => Infinity, onDue: (state: State) => state },
      ...dueVersion !== undefined && { dueVersion: Number(dueVersion), previousDue: dueWith(deployed.fee) }
    }
  }
}

const collecting = (lines: Array<string>) => Logs.into(lines, "Warn", "Error", "Fatal")

/** Returns the warnings and the failure of `ReleaseTest`. */
const verdictOn = Effect.fnUntraced(
  function*(after: ReleaseTest.Services, before: ReleaseTest.Services = layerOf(deployed)) {
    const warnings: Array<string> = []
    const exit = yield* Effect.exit(
      Effect.provide(ReleaseTest.check(before, after, { rounds: 1 }), collecting(warnings))
    )
    return { warnings: warnings.join("\n"), failure: Exit.isSuccess(exit) ? "" : String(exit) }
  }
)

/** Runs a scenario on three nodes with the deployed release. */
const onCluster = <E>(
  scenario: (
    cluster: {
      readonly restart: (id: string, release: Release) => Effect.Effect<unknown, unknown>
      readonly rollOut: (release: Release) => Effect.Effect<unknown, unknown>
      readonly lines: Array<string>
    }
  ) => Effect.Effect<unknown, E>
) => {
  const releases = new Map<string, Release>()
  const lines: Array<string> = []
  const releaseOn = (id: string) => releases.get(id) ?? deployed
  const node = (options: Raft.Options) =>
    Layer.provide(Replicated.node([layerOf(releaseOn(options.id))], options), collecting(lines))
  return TestCluster.scenario(
    node,
    Effect.fnUntraced(function*(cluster) {
      const ids = ["n1", "n2", "n3"]
      const callAll = Effect.forEach(
        ids,
        (id) =>
          cluster.node(id).run(
            shopOf(releaseOn(id).versions).use((shop) =>
              Effect.all([shop.Place(), shop.Pay(), Effect.sleep(600), shop.Cancel()])
            )
          )
      )
      const restart = Effect.fnUntraced(function*(id: string, release: Release) {
        yield* cluster.node(id).stop
        releases.set(id, release)
        yield* Effect.andThen(cluster.start(id), Effect.sleep(2000))
      })
      const rollOut = Effect.fnUntraced(function*(release: Release) {
        for (const id of ids) yield* Effect.andThen(restart(id, release), callAll)
        for (const id of ids) {
          const { alarms = [] } = yield* cluster.node(id).run(Raft.Raft.use(({ status }) => status))
          assert.deepStrictEqual(alarms, [])
        }
      })
      yield* Effect.andThen(callAll, scenario({ restart, rollOut, lines }))
    })
  )
}

const assertDeploys = Effect.fnUntraced(function*(release: Release) {
  assert.deepStrictEqual(yield* verdictOn(layerOf(release)), { warnings: "", failure: "" })
  yield* onCluster(({ rollOut }) => rollOut(release))
})

it.effect("one failure declares the edits of all handlers that share a fee", () =>
  Effect.gen(function*() {
    const edited = { fee: 6, options: dueWith(6) }
    const advised = follow((yield* verdictOn(layerOf(edited))).failure, edited)
    assert.deepStrictEqual(advised.versions, { Pay: 2, Place: 2 })
    yield* assertDeploys(advised)
  }))

it.effect("a raised version without `previous` passes with a warning, whose remedy avoids Busy", () =>
  Effect.gen(function*() {
    const raised = { ...deployed, fee: 6, versions: { Place: 2, Pay: 2 } }
    const { failure, warnings } = yield* verdictOn(layerOf(raised))
    assert.strictEqual(failure, "")
    assert.include(String(yield* Effect.exit(onCluster(({ rollOut }) => rollOut(raised)))), "Busy")
    yield* assertDeploys(follow(warnings, raised))
  }))

it.effect("a node that lacks the deployed `due` says how to switch it off, as `ReleaseTest` does", () =>
  onCluster(Effect.fnUntraced(function*({ lines, restart, rollOut }) {
    const removed = { fee: 5 }
    yield* Effect.ignoreCause(restart("n1", removed))
    const [remedy = ""] = /A deployed `due` cannot be removed.*`previousDue`/.exec(lines.join("\n")) ?? []
    assert.include((yield* verdictOn(layerOf(removed))).failure, `. ${remedy}`)
    const advised = follow(remedy, removed)
    assert.strictEqual((yield* verdictOn(layerOf(advised))).failure, "")
    yield* rollOut(advised)
  })))

it.effect("names each edited command under its own service", () => {
  const both = (fee: number) => [layerOf({ fee }), layerOf({ fee }, "app/Outlet")]
  return Effect.map(verdictOn(both(6), both(5)), ({ failure }) => {
    for (const id of ["app/Shop", "app/Outlet"]) {
      assert.include(failure, `${id}: Set \`version: 2\` on Pay and \`version: 2\` on Place, and keep`)
    }
  })
})
