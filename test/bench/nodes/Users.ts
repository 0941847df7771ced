/** A typed service with many small records, in each container that `pnpm bench typed-size` measures. */
import { HashMap, Option, Schema } from "effect"
import { Replicated, SortedMap } from "effect-raft"

const User = Schema.Struct({ name: Schema.String, email: Schema.String, credits: Schema.Int, isActive: Schema.Boolean })
type User = typeof User.Type

export const keyOf = (n: number): string => `user-${n}`

export const entriesOf = (from: number, length: number): ReadonlyArray<readonly [string, User]> =>
  Array.from({ length }, (_, index) => {
    const n = from + index
    return [keyOf(n), { name: `Name ${n}`, email: `user${n}@example.com`, credits: n % 1000, isActive: true }]
  })

interface Container<Users> {
  readonly empty: () => Users
  readonly get: (users: Users, key: string) => Option.Option<User>
  readonly set: (users: Users, key: string, user: User) => Users
  readonly size: (users: Users) => number
}

const serviceOf = <State>(
  state: Schema.Codec<State, unknown>,
  { empty, get, set, size }: Container<NoInfer<State>>
) => {
  class Users extends Replicated.Service<Users>()("bench/Users", {
    state: Schema.Struct({ users: state }),
    commands: {
      Import: Replicated.command({ payload: { entries: Schema.Array(Schema.Tuple([Schema.String, User])) } }),
      Credit: Replicated.command({ payload: { key: Schema.String } })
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
      Size: ({ users }) => size(users)
    }
  )
  return { client: Users.useSync(({ Credit, Import, Size }) => ({ Credit, Import, Size })), layer }
}

/** To measure another container, add it here and as a subject in `tables/typedSize.ts`. */
export const storedIn = (container: string) => {
  if (container === "HashMap") return serviceOf(Schema.HashMap(Schema.String, User), HashMap)
  if (container === "SortedMap") return serviceOf(SortedMap.schema(Schema.String, User), SortedMap)
  throw new Error(`unknown container ${container}`)
}
