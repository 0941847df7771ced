/** Email addresses become unique regardless of case, although the stored rows may have duplicates. */
import * as ReleaseTest from "@effect-raft/testing/ReleaseTest"
import { Schema } from "effect"
import { Replicated, Table } from "effect-raft"

const User = Schema.Struct({ email: Schema.String })
const OldUsers = Table.schema(Schema.Int, User, { indexes: {} })
const Users = Table.schema(Schema.Int, User, { indexes: { byEmail: ({ email }) => [email.toLowerCase()] } })
const register = { payload: User.fields, success: Schema.Literals(["registered", "taken"]) }

class Before extends Replicated.Service<Before>()("app/Shop", {
  state: OldUsers,
  commands: { Register: Replicated.command(register) },
  queries: {}
}) {
  static readonly layer = Before.toLayer(Table.empty(OldUsers), {
    Register: (users, user, { index }) => [Table.set(users, index, user), "registered"]
  })
}

class Shop extends Replicated.Service<Shop>()("app/Shop", {
  state: Users,
  commands: { Register: Replicated.command({ ...register, version: 2 }) },
  queries: {}
}) {
  static readonly layer = Shop.toLayer(Table.empty(Users), {
    Register: (users, user, { index }) =>
      Table.count(users, "byEmail", { prefix: [user.email.toLowerCase()] }) > 0
        ? [users, "taken"]
        : [Table.set(users, index, user), "registered"]
  }, {
    previous: { Register: (users, user, { index }) => [Table.set(users, index, user), "registered"] }
  })
}

ReleaseTest.suite(Before.layer, Shop.layer)
