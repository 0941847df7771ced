/**
 * A custom state machine that keeps its state in a file. Neither its command nor its timer is idempotent, and each
 * deposit records the balance, so the list of deposits shows any change that a member has lost or repeated. Without
 * `disk`, it runs on 0.11.0 and later.
 */
import { RaftNode } from "@effect-raft/node"
import { Effect, Layer } from "effect"
import { StateMachine } from "effect-raft"
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs"

export interface Account {
  readonly deposits: ReadonlyArray<{ readonly name: string; readonly balance: number }>
  /** Depends on the order and the time of all changes. */
  readonly balance: number
  readonly payments: number
  /** The cluster times of the interest payments that are still owed. */
  readonly owed: ReadonlyArray<number>
}

interface Content {
  readonly account: Account
  readonly position?: string | undefined
  readonly log?: number | undefined
}

/**
 * How a version of the application stores the account. Both `memory` and `file` lack `disk`, and start empty. `memory`
 * leaves an existing file alone, while `file` replaces it, and thereby removes its log ID.
 */
export type Store = "memory" | "file" | "disk"

/** The calls that the node has made since it started. */
export interface Calls {
  restores: number
  resets: number
  comparisons: number
}

const empty: Account = { deposits: [], balance: 0, payments: 0, owed: [] }

const mix = (balance: number, now: number) => (balance * 31 + Math.floor(now) + 1) % 1_000_003

const deposit = (account: Account, name: string, now: number): Account => ({
  ...account,
  deposits: [...account.deposits, { name, balance: account.balance }],
  balance: mix(account.balance, now),
  owed: account.owed.length > 0 ? account.owed : [now + 10, now + 10, now + 40]
})

const pay = (account: Account, now: number): Account => ({
  ...account,
  balance: mix(account.balance + 7, now),
  payments: account.payments + 1,
  owed: account.owed.slice(1)
})

const encode = (value: unknown) => new TextEncoder().encode(JSON.stringify(value))

const machineOf = (file: string, store: Store, calls: Calls): StateMachine.StateMachine["Service"] => {
  let content: Content = store === "disk" && existsSync(file)
    ? JSON.parse(readFileSync(file, "utf8"))
    : { account: empty }
  const write = (account: Account, position: string | undefined, log = content.log) => {
    content = store === "disk" ? { account, position, log } : { account }
    if (store === "memory") return
    writeFileSync(`${file}.new`, JSON.stringify(content))
    renameSync(`${file}.new`, file)
  }
  const machine = {
    ...StateMachine.make({
      apply: ({ now = 0, payload, position }) => {
        const account = deposit(content.account, new TextDecoder().decode(payload), now)
        write(account, store === "disk" ? StateMachine.encodePosition(position) : undefined)
      },
      read: () => content.account,
      snapshot: () => encode({ account: content.account, position: content.position }),
      restore: (bytes) => {
        const { account, position }: Content = JSON.parse(new TextDecoder().decode(bytes))
        calls.restores++
        write(account, position)
      },
      keep: () => {
        const { account } = content
        return { form: "json", bytes: () => (calls.comparisons++, [encode(account)]) }
      }
    }),
    due: () => content.account.owed[0] ?? Infinity
  }
  if (store !== "disk") return { ...machine, wake: (now) => write(pay(content.account, now), undefined) }
  return StateMachine.onDisk({
    ...machine,
    wake: (now, _agreed, position) => write(pay(content.account, now), StateMachine.encodePosition(position)),
    disk: {
      bind: ({ id }) => Effect.sync(() => content.log === id ? undefined : write(empty, undefined, id)),
      position: Effect.sync(() => StateMachine.decodePosition(content.position)),
      reset: Effect.sync(() => (calls.resets++, write(empty, undefined)))
    }
  })
}

export const ids = ["n1", "n2", "n3"]

const members = ids.map((id) => ({ id, address: `unix:${id}.sock` }))

/** One of three members in the working directory. */
export const memberOf = (id: string, store: Store) => {
  const calls: Calls = { restores: 0, resets: 0, comparisons: 0 }
  const layer = RaftNode.serveStateMachine.pipe(
    Layer.provide([
      Layer.sync(StateMachine.StateMachine, () => machineOf(`${id}.json`, store, calls)),
      RaftNode.layerFiles,
      RaftNode.layerTcp({ listen: `unix:${id}.sock` })
    ]),
    Layer.provide(RaftNode.layerSettings({ id, members, directory: id })),
    Layer.fresh
  )
  return { calls, layer }
}
