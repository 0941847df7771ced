/**
 * SQL access for remote clients. A client stores no data, but uses the same `SqlClient` interface as a node.
 *
 * Clients authenticate with a bearer token. A node serves the route only if `SQL_TOKEN` is set.
 */
import * as Sql from "@effect-raft/sql"
import { Config, Effect, Layer, Option } from "effect"
import { HttpServerRequest } from "effect/http"
import { createHash, timingSafeEqual } from "node:crypto"

const token = Config.option(Config.NonEmptyString("SQL_TOKEN"))

const digest = (text: string) => createHash("sha256").update(text).digest()

/** Authenticated clients may read and write rows, but not change the schema. */
const allows = (token: string) =>
  HttpServerRequest.HttpServerRequest.use(({ headers }) => {
    const isAuthenticated = timingSafeEqual(digest(headers["authorization"] ?? ""), digest(`Bearer ${token}`))
    return Effect.succeed<Sql.Allowed>(isAuthenticated ? ["read", "change"] : [])
  })

export const route = Layer.unwrap(Effect.map(
  token,
  Option.match({ onNone: () => Layer.empty, onSome: (token) => Sql.route("/sql", { allows: allows(token) }) })
))

/** The database for a remote client. `urls` are the base URLs of the nodes. */
export const layer = (urls: ReadonlyArray<string>, token: string) =>
  Sql.layerHttp({ urls: urls.map((url) => `${url}/sql`), headers: { authorization: `Bearer ${token}` } })
