/** Effect's `RunnerStorage` over the mailboxes. */
import type { PersistenceError } from "effect/cluster/ClusterError"
import * as RunnerStorage from "effect/cluster/RunnerStorage"
import { ShardingConfig } from "effect/cluster/ShardingConfig"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { orEarlier } from "../../retry.ts"
import { moment } from "../elapsedTime.ts"
import { fresh } from "../mailboxRequests.ts"
import { Mailboxes } from "../service/mailboxesService.ts"
import * as AddressTakeover from "./addressTakeover.ts"
import { isSure, LocalRunner } from "./localRunner.ts"

/**
 * How long after its start the runners of a new cluster are awaited, in milliseconds. All of them register at the same
 * moment: once the cluster has its first leader. If the first one saw itself alone, it would take all shards. The
 * others would get theirs, and callers would hear of it, only after Effect's `refreshAssignmentsInterval`.
 */
const company = 300

/** An answer that takes longer, in milliseconds, may have had to wait for the first leader. */
const prompt = 50

type Lease = (address: string, shards: ReadonlyArray<string>) => Effect.Effect<Array<string>, PersistenceError>

/** How often Effect renews all locks, and how long it waits for the answer, in milliseconds. */
const renewalInterval = (lockExpiration: number) =>
  Effect.map(Effect.serviceOption(ShardingConfig), (config) => {
    const longest = lockExpiration / 3
    return Option.match(config, {
      onNone: () => longest,
      onSome: ({ shardLockRefreshInterval }) => Math.min(longest, Duration.toMillis(shardLockRefreshInterval))
    })
  })

/**
 * Answers for a cluster without a leader, which gives the locks to no other runner. With a leader it does so only after
 * their time. So the runner goes on, until it must stop its entities to be done by then.
 *
 * Effect also asks for the lock of a single shard before each reply. That answer need not be so careful: the command
 * that stores the reply refuses it if the lock is lost.
 */
const fromMemory = Effect.fnUntraced(
  function*(self: LocalRunner["Service"], address: string, shards: ReadonlyArray<string>) {
    const { lockExpiration, locks, nameOf } = self
    const patience = lockExpiration / 24
    yield* Effect.sleep(patience)
    const isBeforeReply = shards.length === 1 && locks.size > 1
    const most = isBeforeReply
      ? lockExpiration
      : lockExpiration - 2 * (yield* renewalInterval(lockExpiration)) - patience
    const [runner, now] = [nameOf(address), yield* moment]
    const hasAll = shards.length > 0 && shards.every((shard) => locks.has(runner, shard, now, most))
    return hasAll ? [...shards] : yield* Effect.never
  }
)

/** Takes, renews and gives back locks. */
const locking = (mailboxes: Mailboxes["Service"], self: LocalRunner["Service"]) => {
  const { asking: { ask, tryWhenEnding }, lockExpiration: millis, locks, nameOf } = self
  const lease = (command: "Acquire" | "Refresh"): Lease =>
    Effect.fnUntraced(function*(address, shards) {
      const [runner, now] = [nameOf(address), yield* moment]
      const held = yield* ask(mailboxes[command]({ address: runner, shards, millis }))
      locks.note(runner, shards, held, now)
      return [...held]
    })
  const renew = lease("Refresh")
  const release = (address: string, shard: string | null) => {
    locks.forget(nameOf(address), shard)
    // Effect would repeat it for each shard, and log that. Without an answer the locks expire.
    return tryWhenEnding(ask(mailboxes.Release({ address: nameOf(address), shard })))
  }
  return {
    acquire: lease("Acquire"),
    // Effect asks for the lock of a shard before each reply. The command that stores the reply refuses it if the lock
    // is lost. So this process answers by itself, as long as the lock need not be renewed.
    refresh: Effect.fnUntraced(function*(address, shards) {
      if (shards.length === 1 && (yield* isSure(self, nameOf(address), shards))) return shards
      return yield* Effect.raceFirst(renew(address, shards), fromMemory(self, address, shards))
    }),
    release,
    releaseAll: (address) => release(address, null)
  } satisfies Partial<RunnerStorage.Encoded>
}

export const make = Effect.gen(function*() {
  const mailboxes = yield* Mailboxes
  const self = yield* LocalRunner
  const { asking: { ask, setEnding }, lockExpiration: millis, nameOf } = self
  const makeRoom = AddressTakeover.make(mailboxes, self)
  let commands = 0
  /** Names a command, so that it undoes nothing newer when it is repeated. */
  const name = Effect.sync(() => ({ name: `${self.ticket} ${commands++}`, millis: self.repeats }))
  const look = ask(mailboxes.Runners(undefined, fresh))

  /** The names under which the cluster knows the runner with an address. */
  const namesOf = Effect.fnUntraced(function*(address: string) {
    if (self.runner?.address === address) return [nameOf(address)]
    return (yield* ask(mailboxes.Processes({ address }, fresh))).map(({ name }) => name)
  })

  return RunnerStorage.makeEncoded({
    ...locking(mailboxes, self),
    getRunners: Effect.gen(function*() {
      const [took, first] = yield* Effect.timed(look)
      const found = Duration.toMillis(took) < prompt ? first : yield* Effect.delay(look, company)
      const { runner } = self
      const isAlone = found.filter(({ text }) => text === runner?.text).length <= 1
      if (runner !== undefined && !isAlone) yield* makeRoom(runner.address)
      const health = new Map<string, boolean>()
      for (const { isHealthy, text } of found) health.set(text, isHealthy || health.get(text) === true)
      return [...health]
    }),
    register: Effect.fnUntraced(function*(address, text, isHealthy) {
      setEnding(false)
      self.runner = { address, text }
      const runner = { address: nameOf(address), text, isHealthy, millis }
      const once = yield* name
      const machine = yield* ask(orEarlier(mailboxes.Register({ ...runner, once }), mailboxes.Register(runner)))
      // After that, so that this process has another number than the one before. Somebody may have set the clock back.
      yield* makeRoom(address)
      yield* Effect.sleep(company)
      return machine
    }),
    unregister: Effect.fnUntraced(function*(address) {
      // A runner also leaves for a while if it could not renew its locks.
      const ends = yield* self.sharding?.isShutdown ?? Effect.succeed(true)
      if (self.runner?.address === address && ends) setEnding(true)
      for (const name of yield* namesOf(address)) yield* ask(mailboxes.Unregister({ address: name }))
    }),
    setRunnerHealth: Effect.fnUntraced(function*(address, isHealthy) {
      for (const each of yield* namesOf(address)) {
        const runner = { address: each, isHealthy }
        const once = yield* name
        yield* ask(orEarlier(mailboxes.SetHealth({ ...runner, once }), mailboxes.SetHealth(runner)))
      }
    })
  })
})
