/** Reads the `TcpTransport` options from the application's configuration, and rejects settings that have no effect. */
import * as Environment from "effect-raft/Environment"
import * as Config from "effect/Config"
import * as Effect from "effect/Effect"
import * as Record from "effect/Record"
import * as Redacted from "effect/Redacted"
import * as Struct from "effect/Struct"
import * as Address from "../Address.ts"
import { defaults, limits, type TcpOptions, TcpOptionsError } from "../TcpOptions.ts"

const optionalSetting = <A>(name: string, kind: Environment.Kind<A>) =>
  Config.withDefault(Environment.setting(`RAFT_TCP_${name}`, kind), undefined)

const kindOf = (field: typeof limits[number]): Environment.Kind<number> => {
  if (field.endsWith("Bytes")) return Environment.bytes
  return /Timeout$|^backoff/.test(field) ? Environment.time(defaults[field]) : Environment.number
}

const numbers = Record.map(
  Struct.pick(defaults, limits),
  (initial, field) => Config.map(optionalSetting(field, kindOf(field)), (value = initial) => value)
)

/** The name of the CA setting: the deprecated `tls_authority` if only that is set. */
const caName = Config.map(
  Config.all([optionalSetting("tls_ca", Environment.text), optionalSetting("tls_authority", Environment.text)]),
  ([ca, authority]) => ca === undefined && authority !== undefined ? "tls_authority" : "tls_ca"
)

/** TLS is off if no file is set. If only some are set, loading the credentials fails later. */
const tls = Config.map(
  Config.all({
    certificate: optionalSetting("tls_certificate", Environment.text),
    key: optionalSetting("tls_key", Environment.text),
    authority: Config.flatMap(caName, (name) => optionalSetting(name, Environment.text)),
    isMutual: optionalSetting("tls_isMutual", Environment.boolean)
  }),
  ({ authority = "", certificate = "", isMutual = true, key = "" }) =>
    authority + certificate + key === "" ? undefined : { authority, certificate, isMutual, key }
)

const address: Environment.Kind<string> = {
  expected: "host:port or unix:/path",
  parse: (text) => Address.locate(text) && text
}

const settings = {
  listen: optionalSetting("listen", address),
  secret: optionalSetting("secret", Environment.secret),
  otherSecret: optionalSetting("otherSecret", Environment.secret),
  clientSecret: optionalSetting("clientSecret", Environment.secret),
  isSecretOptional: Config.map(
    optionalSetting("isSecretOptional", Environment.boolean),
    (is = defaults.isSecretOptional) => is
  ),
  ...numbers
}

const names = [...Object.keys(settings), "tls_certificate", "tls_key", "tls_ca", "tls_isMutual"]

/**
 * Warns of quotes or whitespace around a secret. Some env file loaders leave these in, and secrets are used verbatim.
 */
const warn = (field: string, secret: Redacted.Redacted<string> | undefined) =>
  secret === undefined || !/^["'\s]|["'\s]$/.test(Redacted.value(secret))
    ? Effect.void
    : Effect.logWarning(
      `RAFT_TCP_${field} starts or ends with whitespace or a quote, which is treated as part of the secret`
    )

/** Reads the options from the settings under `RAFT_TCP`. `listen` is the default address. */
export const read = Effect.fnUntraced(
  function*(listen: string = defaults.listen): Effect.fn.Return<TcpOptions, Config.ConfigError> {
    yield* Environment.check(["RAFT", "TCP"], [...new Set([...names, yield* caName])])
    const found = yield* Config.all({ ...settings, tls })
    yield* warn("secret", found.secret)
    yield* warn("otherSecret", found.otherSecret)
    yield* warn("clientSecret", found.clientSecret)
    return { ...found, listen: found.listen ?? listen }
  }
)

/**
 * Adds the user-facing setting name to an option error. A client may read its secret from either `secret` or
 * `clientSecret`, so the second argument gives the name that was used.
 */
export const failWithSettingName = (
  { expected, field, value }: TcpOptionsError,
  secret = "secret"
): Effect.Effect<never, TcpOptionsError | Config.ConfigError> => {
  const [, file, problem] = field === "tls" ? /^(certificate|key|ca): (.*)$/s.exec(String(value)) ?? [] : []
  const name = file === undefined ? field === "secret" ? secret : field : `tls_${file}`
  return Effect.flatMap(
    Config.flatMap(caName, (ca) => Environment.spellingOf(`RAFT_TCP_${file === "ca" ? ca : name}`)),
    (setting) => new TcpOptionsError({ field, value: problem ?? value, expected, setting })
  )
}
