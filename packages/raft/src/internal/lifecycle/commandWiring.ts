/**
 * Makes the parts of a node that know commands: what brings them to the log, counts them, and answers their callers.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Log from "../../engine/data/Log.ts"
import type { Index } from "../../engine/data/LogPosition.ts"
import type { Options as Config } from "../../RaftConfig.ts"
import { StateMachine } from "../../StateMachine.ts"
import { Admission } from "../commands/admission.ts"
import { Current as CurrentFeed } from "../commands/changes/changeNotifier.ts"
import { CommandRouter } from "../commands/forwarding/commandRouter.ts"
import { Proposals } from "../commands/proposals.ts"
import { keyOfNode } from "../commands/sessions/sessions.ts"
import { SessionStateMachine } from "../commands/sessions/sessionStateMachine.ts"
import { SessionTable } from "../commands/sessions/sessionTable.ts"
import { QueryTime } from "../commands/time/queryTime.ts"
import type { EngineClock } from "../driver/engineClock.ts"
import type { Inbox } from "../driver/inbox.ts"
import type * as Loop from "../driver/loop.ts"
import type { share } from "../driver/peers/channels.ts"
import type { PeerHandshake } from "../driver/peers/peerHandshake.ts"
import * as UniqueIds from "../primitives/uniqueIds.ts"

export interface Options {
  readonly config: Config
  readonly clock: EngineClock
  readonly current: Loop.Current
  readonly inbox: Inbox
  readonly introductions: PeerHandshake
  readonly notes: ReturnType<typeof share>
  /** Whether this node sends commands to the leader. */
  readonly canForward: boolean
}

const makeDoor = Effect.fnUntraced(function*({ config, introductions }: Options) {
  const { checkFor } = yield* StateMachine
  const run = Effect.runSyncWith(yield* Effect.context<never>())
  return new Admission({
    maxCommandBytes: config.maxCommandBytes,
    checkFor,
    others: () => introductions.members,
    onBusy: (reason) => void (introductions.isNew(reason) && run(Effect.logWarning(reason)))
  })
})

export const make = Effect.fnUntraced(function*(options: Options) {
  const { canForward, clock, config, current, inbox, introductions, notes } = options
  const ledger = new SessionTable()
  const queryTime = new QueryTime(yield* Clock.Clock, ledger)
  const feed = yield* CurrentFeed
  if (feed !== undefined) feed.recent.originOf = () => Log.membership(current.state.log).origin ?? 0
  const door = yield* makeDoor(options)
  const drawKey = yield* UniqueIds.drawer(current.state.id)
  const proposals = new Proposals(config, inbox.wake, door)
  const forwarding: CommandRouter = new CommandRouter({
    id: current.state.id,
    clock: yield* Clock.Clock,
    ledger,
    notes: notes("commands"),
    isOn: canForward,
    drawKey: () => drawKey().with(0, keyOfNode),
    proposals,
    common: () => introductions.common,
    wake: inbox.wake,
    door,
    checksCommands: (node) => introductions.checksCommands(node),
    limits: config
  })
  const machine = new SessionStateMachine({
    machine: yield* StateMachine,
    ledger,
    forwarding,
    feed,
    queryTime,
    clock,
    context: yield* Effect.context<never>()
  })
  const clients = {
    door,
    sessions: forwarding.clients,
    wake: inbox.wake,
    applied: () => machine.applied,
    nameOf: (key: string) => ledger.named(key),
    lastOf: (session: Index) => ledger.find(session)?.used ?? 0,
    notes: notes("clients")
  }
  return { clients, commands: forwarding, feed, machine, proposals, queryTime }
})
