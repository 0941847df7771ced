/** A typed service with many small records, in each container that `pnpm bench typed-size` measures. */
import { HashMap, Option, Schema } from "effect"
import * as EffectRaft from "effect-raft"
import { Replicated, SortedMap, Table } from "effect-raft"

const User = Schema.Struct({ name: Schema.String, email: Schema.String, credits: Schema.Int, isActive: Schema.Boolean })
type User = typeof User.Type

/** The initial credits are spread evenly below this number. */
export const creditLevels = 1000

export const keyOf = (n: number): string => `user-${n}`

export const entriesOf = (from: number, length: number): ReadonlyArray<readonly [string, User]> =>
  Array.from({ length }, (_, index) => {
    const n = from + index
    return [keyOf(n), { name: `Name ${n}`, email: `user${n}@example.com`, credits: n % creditLevels, isActive: true }]
  })

interface Container<Users> {
  readonly empty: () => Users
  readonly get: (users: Users, key: string) => Option.Option<User>
  readonly set: (users: Users, key: string, user: User) => Users
  readonly size: (users: Users) => number
  /** Removes the users with at most `now` credits, which stand for a time. It needs an index. */
  readonly expire?: (users: Users, now: number) => Users
}

const Indexed = Table.schema(Schema.String, User, {
  indexes: { byEmail: ({ email }) => [email], byCredits: ({ credits }) => [credits] }
})

const table: Container<typeof Indexed.Type> = {
  empty: () => Table.empty(Indexed),
  get: Table.get,
  set: (users, key, user) => Table.set(users, key, user),
  size: Table.size,
  expire: (users, now) => Table.expire(users, "byCredits", { now })
}

const Handwritten = Schema.Struct({
  rows: Schema.HashMap(Schema.String, User),
  byEmail: SortedMap.schema(Schema.Tuple([Schema.String, Schema.String]), Schema.Null),
  byCredits: SortedMap.schema(Schema.Tuple([Schema.Int, Schema.String]), Schema.Null)
})

const move = <A extends SortedMap.Key>(
  index: SortedMap.SortedMap<readonly [A, string], null>,
  key: string,
  from: A | undefined,
  to: A | undefined
) => {
  if (from === to) return index
  const rest = from === undefined ? index : SortedMap.remove(index, [from, key])
  return to === undefined ? rest : SortedMap.set(rest, [to, key], null)
}

const replace = ({ byCredits, byEmail, rows }: typeof Handwritten.Type, key: string, user: User | undefined) => {
  const old = Option.getOrUndefined(HashMap.get(rows, key))
  return {
    rows: user === undefined ? HashMap.remove(rows, key) : HashMap.set(rows, key, user),
    byEmail: move(byEmail, key, old?.email, user?.email),
    byCredits: move(byCredits, key, old?.credits, user?.credits)
  }
}

const handwritten: Container<typeof Handwritten.Type> = {
  empty: () => ({ rows: HashMap.empty(), byEmail: SortedMap.empty(), byCredits: SortedMap.empty() }),
  get: ({ rows }, key) => HashMap.get(rows, key),
  set: replace,
  size: ({ rows }) => HashMap.size(rows),
  expire: (users, now) =>
    Array.from(SortedMap.range(users.byCredits, { to: [now + 1, ""] }))
      .reduce((rest, [[, key]]) => replace(rest, key, undefined), users)
}

const serviceOf = <State>(
  state: Schema.Codec<State, unknown>,
  { empty, expire, get, set, size }: Container<NoInfer<State>>,
  migrations: ReadonlyArray<EffectRaft.Migration.Migration> = []
) => {
  class Users extends Replicated.Service<Users>()("bench/Users", {
    state: Schema.Struct({ users: state }),
    commands: {
      Import: Replicated.command({ payload: { entries: Schema.Array(Schema.Tuple([Schema.String, User])) } }),
      Credit: Replicated.command({ payload: { key: Schema.String } }),
      Expire: Replicated.command({ payload: { now: Schema.Int } })
    },
    queries: { Size: Replicated.query({ success: Schema.Int }) }
  }) {}
  const layer = Users.toLayer(
    { users: empty() },
    {
      Import: ({ users }, { entries }) => [
        { users: entries.reduce((all, [key, user]) => set(all, key, user), users) },
        undefined
      ],
      Credit: ({ users }, { key }) => {
        const user = Option.getOrThrow(get(users, key))
        return [{ users: set(users, key, { ...user, credits: user.credits + 1 }) }, undefined]
      },
      Expire: ({ users }, { now }) => {
        if (expire === undefined) throw new Error("this container has no index")
        return [{ users: expire(users, now) }, undefined]
      },
      Size: ({ users }) => size(users)
    },
    { migrations }
  )
  return { client: Users.useSync(({ Credit, Expire, Import, Size }) => ({ Credit, Expire, Import, Size })), layer }
}

const Migrated = Table.schema(
  Schema.String,
  Schema.Struct({ fullName: Schema.String, email: Schema.String, credits: Schema.Int, status: Schema.String }),
  { indexes: { byEmail: ({ email }) => [email], byCredits: ({ credits }) => [credits] } }
)

/** The service with a `Table`, three deploys later. */
const migrated = () => {
  // A named import would fail beside a release without this module.
  const { remove, rename, set } = EffectRaft.Migration
  const statusOf = ({ isActive }: Pick<User, "isActive">) => isActive ? "active" : "closed"
  return serviceOf(Migrated, {
    empty: () => Table.empty(Migrated),
    get: (users, key) =>
      Option.map(Table.get(users, key), (row) => ({ ...row, name: row.fullName, isActive: row.status === "active" })),
    set: (users, key, user) =>
      Table.set(users, key, { fullName: user.name, email: user.email, credits: user.credits, status: statusOf(user) }),
    size: Table.size
  }, [
    rename("users.name", "fullName"),
    set("users.status", Schema.String, { row: { isActive: Schema.Boolean } }, statusOf),
    remove("users.isActive")
  ])
}

/** To measure another container, add it here and as a subject in `tables/typedSize.ts`. */
export const storedIn = (container: string) => {
  if (container === "HashMap") return serviceOf(Schema.HashMap(Schema.String, User), HashMap)
  if (container === "SortedMap") return serviceOf(SortedMap.schema(Schema.String, User), SortedMap)
  if (container === "Table") return serviceOf(Indexed, table)
  if (container === "handwritten") return serviceOf(Handwritten, handwritten)
  if (container === "migrated") return migrated()
  throw new Error(`unknown container ${container}`)
}
