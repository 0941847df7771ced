/**
 * Reads the options of `TcpTransport` from the program's configuration, and refuses settings that would have no effect.
 */
import * as Environment from "effect-raft/Environment"
import * as Config from "effect/Config"
import * as Effect from "effect/Effect"
import * as Record from "effect/Record"
import * as Redacted from "effect/Redacted"
import * as Struct from "effect/Struct"
import * as Address from "../Address.ts"
import { defaults, limits, type TcpOptions, TcpOptionsError } from "../TcpOptions.ts"

const given = <A>(name: string, kind: Environment.Kind<A>) =>
  Config.withDefault(Environment.setting(`RAFT_TCP_${name}`, kind), undefined)

const kindOf = (field: typeof limits[number]): Environment.Kind<number> => {
  if (field.endsWith("Bytes")) return Environment.bytes
  return /Timeout$|^backoff/.test(field) ? Environment.time(defaults[field]) : Environment.number
}

const numbers = Record.map(
  Struct.pick(defaults, limits),
  (initial, field) => Config.map(given(field, kindOf(field)), (value = initial) => value)
)

/** Without any file there is no TLS. If one of several is missing, reading it fails later. */
const tls = Config.map(
  Config.all({
    certificate: given("tls_certificate", Environment.text),
    key: given("tls_key", Environment.text),
    authority: given("tls_authority", Environment.text),
    isMutual: given("tls_isMutual", Environment.boolean)
  }),
  ({ authority = "", certificate = "", isMutual = true, key = "" }) =>
    authority + certificate + key === "" ? undefined : { authority, certificate, isMutual, key }
)

const address: Environment.Kind<string> = {
  expected: "host:port or unix:/path",
  parse: (text) => Address.locate(text) && text
}

const settings = {
  listen: Config.map(given("listen", address), (listen = defaults.listen) => listen),
  secret: given("secret", Environment.secret),
  otherSecret: given("otherSecret", Environment.secret),
  clientSecret: given("clientSecret", Environment.secret),
  isSecretOptional: Config.map(given("isSecretOptional", Environment.boolean), (is = defaults.isSecretOptional) => is),
  ...numbers
}

const names = [...Object.keys(settings), "tls_certificate", "tls_key", "tls_authority", "tls_isMutual"]

/** A secret is used as it is given. Programs that read files of variables differ in what they remove. */
const warn = (field: string, secret: Redacted.Redacted<string> | undefined) =>
  secret === undefined || !/^["'\s]|["'\s]$/.test(Redacted.value(secret))
    ? Effect.void
    : Effect.logWarning(
      `RAFT_TCP_${field} begins or ends with a blank or a quote, which counts as a part of the secret`
    )

/** Returns the options by their names under `RAFT_TCP`. */
export const options: Effect.Effect<TcpOptions, Config.ConfigError> = Effect.gen(function*() {
  yield* Environment.check(["RAFT", "TCP"], names)
  const found = yield* Config.all({ ...settings, tls })
  yield* warn("secret", found.secret)
  yield* warn("otherSecret", found.otherSecret)
  yield* warn("clientSecret", found.clientSecret)
  return found
})

/** Names the setting of an invalid option, as the user has written it. `secret` is the setting of the own secret. */
export const bySetting = ({ expected, field, value }: TcpOptionsError, secret = "secret"): TcpOptionsError => {
  const [, file, fault] = field === "tls" ? /^(certificate|key|authority): (.*)$/s.exec(String(value)) ?? [] : []
  const name = file === undefined ? field === "secret" ? secret : field : `tls_${file}`
  return new TcpOptionsError({ field, value: fault ?? value, expected, setting: `RAFT_TCP_${name}` })
}
