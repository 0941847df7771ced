/** More engines with one injected bug each, involving witnesses, priorities and disk data loss. */
import type { Reduce } from "@effect-raft/testing/EngineCluster"
import { Engine, Log, LogPosition, Membership, State } from "effect-raft/engine"
import * as Configurations from "../../../../test/model/ModelConfigurations.ts"
import { type Broken, committing, findMessage, matchOf, rewritten } from "./BrokenEngines.ts"

/** Treats the candidates selected by `isFavoured` as fully up to date. */
const favouring =
  (isFavoured: (state: State.State, candidate: LogPosition.NodeId) => boolean): Reduce => (state, inputs) =>
    Engine.stepAll(
      state,
      rewritten(inputs, (message) => {
        if (message._tag !== "RequestVote" && message._tag !== "RequestPreVote") return message
        const own = Log.lastPosition(state.log)
        const isGranted = isFavoured(state, message.from) && !LogPosition.isUpToDate(message.last, own)
        return isGranted ? { ...message, last: own } : message
      })
    )

/** A witness that skips the log comparison. */
const witnessVotesForAnyone = favouring(({ id, log }) => Membership.isWitness(Log.membership(log), id))

const priorityWins = favouring(({ id, log }, candidate) =>
  Membership.rank(Log.membership(log), candidate) < Membership.rank(Log.membership(log), id)
)

/** Treats two replicas as a quorum in any cluster size. */
const takesTwoForAMajority = committing((state) => {
  const held = state.role.progress.map(matchOf)
  const second = Math.min(state.durability.durable, Math.max(0, ...held))
  return second >= state.role.since ? second : 0
})

const forgetsDamage: Reduce = (state, inputs) => Engine.stepAll({ ...state, lost: undefined }, inputs)

const forgetsWhatItLacks: Reduce = (state, inputs) => Engine.stepAll({ ...state, lacks: undefined }, inputs)

/** A leader that ignores that a member has lost acknowledged entries. */
const ignoresLostEntries: Reduce = (state, inputs) => {
  const rejection = findMessage(inputs, "AppendReply")
  const progress = State.isLeader(state) ? state.role.progress.find(({ id }) => id === rejection?.from) : undefined
  const isRejected = rejection?.accepted === false && rejection.term === state.term
  return Engine.stepAll(state, isRejected && rejection.match <= matchOf(progress) ? [] : inputs)
}

const acceptsEveryDisk: Reduce = (state, inputs) =>
  Engine.stepAll(
    state,
    inputs.map((input) => {
      if (input._tag !== "Receive") return input
      const { incarnation: _, ...anonymous } = input
      return anonymous
    })
  )

/** Assumes that every member supports the latest log format. */
const readsEverything: Reduce = (state, inputs) => {
  const readers = state.identity?.readers.map((reader) => ({ ...reader, format: 1 })) ?? []
  return Engine.stepAll(readers.length === 3 ? Engine.learnFormats(state, readers) : state, inputs)
}

export const engines: ReadonlyArray<Broken> = [
  {
    bug: "writes a cluster ID that a member cannot read",
    reduce: readsEverything,
    where: Configurations.upgrade,
    violation: /a node stores only .* can read/
  },
  {
    bug: "grants any vote as a witness",
    reduce: witnessVotesForAnyone,
    where: Configurations.witness,
    violation: /committed/,
    isSlowToFind: true
  },
  {
    bug: "elects the higher priority regardless of its log",
    reduce: priorityWins,
    where: Configurations.priorities,
    violation: /committed/
  },
  {
    bug: "treats two of five as a quorum",
    reduce: takesTwoForAMajority,
    where: Configurations.fiveNodes,
    violation: /quorum/
  },
  {
    bug: "treats a corrupted log as complete",
    reduce: forgetsDamage,
    // The search starts after the corruption, which it would otherwise reach only beyond its bound.
    where: {
      ...Configurations.damagedDisk,
      setup: [...Configurations.damagedDisk.setup, "crash n3", "damage n3 from 2", "restart n3"],
      allowance: { timeouts: 3 }
    },
    violation: /committed/
  },
  {
    bug: "ignores a known missing committed entry when voting",
    reduce: forgetsWhatItLacks,
    where: Configurations.tornDisk,
    violation: /committed/,
    isSlowToFind: true
  },
  {
    bug: "never resends acknowledged entries",
    reduce: ignoresLostEntries,
    where: Configurations.tornDisk,
    violation: /liveness violated after healing/
  },
  {
    bug: "accepts a node with a different disk ID",
    reduce: acceptsEveryDisk,
    where: Configurations.lostDisk,
    violation: /committed/
  }
]
