/** Every built-in schema of the installed Effect that a state can hold. A member process imports this file too. */
import { Schema } from "effect"

type Codec = Schema.Codec<unknown, unknown>

const { BigDecimal: Decimal, Int, String: Text } = Schema
const fields = { amount: Decimal }

class Price extends Schema.Class<Price>("Price")(fields) {}
class Paid extends Schema.TaggedClass<Paid>()("Paid", fields) {}
class Declined extends Schema.Error<Declined>("Declined")(fields) {}
class Overdrawn extends Schema.TaggedError<Overdrawn>()("Overdrawn", fields) {}
class Fee extends Schema.Opaque<Fee>()(Schema.Struct(fields)) {}

/** One use of each constructor. Most hold a `BigDecimal`, which caches its normal form when it is read. */
const constructed: Readonly<Record<string, Codec>> = {
  Array: Schema.Array(Decimal),
  ArrayEnsure: Schema.ArrayEnsure(Decimal),
  Cause: Schema.Cause(Decimal, Text),
  CauseReason: Schema.CauseReason(Decimal, Text),
  Chunk: Schema.Chunk(Decimal),
  Class: Price,
  Defect: Schema.Defect(),
  Enum: Schema.Enum({ Low: 0, High: "high" }),
  Error: Declined,
  ErrorInstance: Schema.ErrorInstance(),
  Exit: Schema.Exit(Decimal, Decimal, Text),
  Graph: Schema.Graph("directed", Decimal, Decimal),
  HashMap: Schema.HashMap(Decimal, Decimal),
  HashSet: Schema.HashSet(Decimal),
  JsonFromUrlParamsField: Schema.JsonFromUrlParamsField("json"),
  Literal: Schema.Literal(1n),
  Literals: Schema.Literals(["a", 1, true]),
  NonEmptyArray: Schema.NonEmptyArray(Decimal),
  NullOr: Schema.NullOr(Decimal),
  Opaque: Fee,
  Option: Schema.Option(Decimal),
  OptionFromNullOr: Schema.OptionFromNullOr(Decimal),
  OptionFromNullishOr: Schema.OptionFromNullishOr(Decimal),
  OptionFromOptional: Schema.Struct({ amount: Schema.OptionFromOptional(Decimal) }),
  OptionFromOptionalKey: Schema.Struct({ amount: Schema.OptionFromOptionalKey(Decimal) }),
  OptionFromOptionalNullOr: Schema.Struct({ amount: Schema.OptionFromOptionalNullOr(Decimal) }),
  OptionFromUndefinedOr: Schema.OptionFromUndefinedOr(Decimal),
  ReadonlyMap: Schema.ReadonlyMap(Text, Decimal),
  ReadonlySet: Schema.ReadonlySet(Decimal),
  Record: Schema.Record(Text, Decimal),
  Redacted: Schema.Redacted(Decimal),
  RedactedFromValue: Schema.RedactedFromValue(Decimal),
  Result: Schema.Result(Decimal, Decimal),
  Struct: Schema.Struct(fields),
  StructWithRest: Schema.StructWithRest(Schema.Struct(fields), [Schema.Record(Text, Decimal)]),
  TaggedClass: Paid,
  TaggedError: Overdrawn,
  TaggedStruct: Schema.TaggedStruct("Refund", fields),
  TaggedUnion: Schema.TaggedUnion({ Credit: fields, Debit: fields }),
  TemplateLiteral: Schema.TemplateLiteral(["order-", Int]),
  TemplateLiteralParser: Schema.TemplateLiteralParser(["order-", Int]),
  Tree: Schema.Tree(Int),
  Tuple: Schema.Tuple([Decimal, Text]),
  TupleWithRest: Schema.TupleWithRest(Schema.Tuple([Text]), [Decimal]),
  UndefinedOr: Schema.UndefinedOr(Decimal),
  Union: Schema.Union([Paid, Overdrawn]),
  UniqueArray: Schema.UniqueArray(Decimal),
  UniqueSymbol: Schema.UniqueSymbol(Symbol.for("unique"))
}

/** The exports that no state can hold, by reason. */
const excluded = {
  "it has no value": /^Never$/,
  "JSON cannot tell its two empty values apart, so a service with it is refused": /^NullishOr$/,
  "it is not a schema": /^SchemaError$/,
  "a cryptographic key compares by reference, so no restored key equals it": /^(?!Property|Object)\w*Key(From\w+)?$/
}

const isExcluded = (name: string) => !(name in constructed) && Object.values(excluded).some((each) => each.test(name))

const exported = Object.entries<unknown>(Schema).filter(([name]) => /^[A-Z]/.test(name) && !isExcluded(name))

export const builtInSchemas: Readonly<Record<string, Codec>> = {
  ...Object.fromEntries(exported.filter((entry): entry is [string, Codec] => Schema.isSchema(entry[1]))),
  ...constructed
}

/** The constructors that Effect has added since this file was written. */
export const missing = exported.map(([name]) => name).filter((name) => !(name in builtInSchemas))
