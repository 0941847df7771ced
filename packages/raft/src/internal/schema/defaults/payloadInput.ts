/** The type of a payload as a caller writes it, in which fields with a constructor default are optional. */
import type * as Schema from "effect/Schema"

type Codec = Schema.Codec<unknown, unknown>

/** `string` if the schema or one of its parts has a constructor default. In a union, `string` absorbs `"no"`. */
type HasDefault<S> = S extends { readonly "~type.constructor.default": "with-default" } ? string
  : S extends { readonly fields: infer Fields } ? HasDefault<Fields[keyof Fields]>
  : S extends { readonly cases: infer Cases } ? HasDefault<Cases[keyof Cases]>
  : S extends { readonly members: ReadonlyArray<infer Part> } ? HasDefault<Part>
  : S extends { readonly elements: ReadonlyArray<infer Part> } ? HasDefault<Part>
  : S extends { readonly value: infer Part } ? HasDefault<Part>
  : S extends { readonly schema: infer Part } ? HasDefault<Part>
  : S extends { readonly to: infer Part } ? HasDefault<Part>
  : "no"

type IsConstructed<S> = S extends { readonly identifier: string } ? string : HasDefault<S>

/**
 * Selects `Yes` if the schema is a class or has defaults. For a generic schema, TypeScript resolves this lookup to `No`
 * by the schema's constraint. A conditional type would stay open, and generic code could not call or mock a client.
 */
export type IfConstructed<S, Yes, No> = ({ readonly no: No } & Readonly<Record<string, Yes>>)[IsConstructed<S> | "no"]

type FieldOf<Type, Name> = Type extends unknown ? Name extends keyof Type ? Type[Name] : never : never

/** A constructor takes `unknown` for a part that is typed as `Schema.Codec<A>`. This type restores the `A`. */
type Checked<Input, Type> = unknown extends Input ? Type
  : Input extends Type ? Input
  : Input extends object ? { [Name in keyof Input]: Checked<Input[Name], FieldOf<Type, Name>> }
  : never

export type PayloadInput<S extends Codec> =
  | S["Type"]
  | IfConstructed<S, Checked<S["~type.make.in"], S["Type"]>, S["Type"]>

/**
 * The payload parameter of a client's function. In a call, `Side` takes its default, `"caller"`, which selects the
 * input. A mock and `Parameters` see its constraint, `string`, which selects the complete payload.
 */
export type PayloadFor<S extends Codec, Side extends string> = (
  & { readonly caller: PayloadInput<S> }
  & Readonly<Record<string, S["Type"]>>
)[Side]
