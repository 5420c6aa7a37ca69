//! Puts dynamic dispatch between the parser and the types that it fills. Otherwise the parser is
//! compiled again for each type, which is a quarter of the program's code. The crate `erased-serde`
//! would reduce the parser's errors to text, and findings need their kinds and places.

use std::fmt;

use serde::de::{
    DeserializeOwned, DeserializeSeed, Deserializer, EnumAccess, Error, MapAccess, SeqAccess,
    VariantAccess, Visitor,
};

use super::erased_error::{ErasedError, ErrorSlot, Names};

type Erased<T = ()> = Result<T, ErasedError>;

/// Receives the value, so that the code which reads it need not know its type.
pub(super) trait ErasedSlot {
    fn set(&mut self, parser: DynParser<'_, '_>) -> Erased;
}

impl<T: DeserializeOwned> ErasedSlot for Option<T> {
    fn set(&mut self, parser: DynParser<'_, '_>) -> Erased {
        *self = Some(T::deserialize(parser)?);
        Ok(())
    }
}

/// The same as `*slot = Some(T::deserialize(parser)?)`.
pub(super) fn fill<'de, D: Deserializer<'de>>(
    slot: &mut dyn ErasedSlot,
    parser: D,
) -> Result<(), D::Error> {
    DynSeed(&mut |parser| slot.set(parser)).deserialize(parser)
}

/// Serde's traits take `self` and return the value. Behind `dyn`, both travel in an `Option`.
fn present<T>(value: Option<T>) -> Erased<T> {
    value.ok_or_else(|| ErasedError::custom("a value was read twice or not at all"))
}

// What a type gets in place of the parser.
pub(super) struct DynParser<'a, 'de>(&'a mut dyn FnMut(Hint, DynVisitor<'_, 'de>) -> Erased);
struct DynSeq<'a, 'de>(&'a mut dyn FnMut(DynSeed<'_, 'de>) -> Erased);
struct DynMap<'a, 'de>(&'a mut dyn FnMut(MapPart, DynSeed<'_, 'de>) -> Erased);
struct DynEnum<'a, 'de>(&'a mut dyn FnMut(EnumPart<'_, 'de>) -> Erased);

// What the parser gets in place of a type.
struct DynSeed<'a, 'de>(&'a mut dyn FnMut(DynParser<'_, 'de>) -> Erased);
struct DynVisitor<'a, 'de>(&'a mut dyn TokenSink<'de>);

enum MapPart {
    Key,
    Value,
}

enum EnumPart<'a, 'de> {
    Name(DynSeed<'a, 'de>),
    Unit,
    Newtype(DynSeed<'a, 'de>),
    Tuple(usize, DynVisitor<'a, 'de>),
    Struct(Names, DynVisitor<'a, 'de>),
}

/// A call of a visitor. Narrow numbers arrive widened, by serde's defaults.
enum Token<'a, 'de> {
    Bool(bool),
    I64(i64),
    U64(u64),
    I128(i128),
    U128(u128),
    F64(f64),
    Str(&'a str),
    BorrowedStr(&'de str),
    Bytes(&'a [u8]),
    Unit,
    None,
    Some(DynParser<'a, 'de>),
    Newtype(DynParser<'a, 'de>),
    Seq(DynSeq<'a, 'de>),
    Map(DynMap<'a, 'de>),
    Enum(DynEnum<'a, 'de>),
}

trait TokenSink<'de> {
    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result;
    fn accept(&mut self, token: Token<'_, 'de>) -> Erased;
}

struct Visit<V, T> {
    visitor: Option<V>,
    value: Option<T>,
}

impl<'de, V: Visitor<'de>> TokenSink<'de> for Visit<V, V::Value> {
    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.visitor.iter().try_for_each(|it| it.expecting(f))
    }

    fn accept(&mut self, token: Token<'_, 'de>) -> Erased {
        let visitor = present(self.visitor.take())?;
        self.value = Some(match token {
            Token::Bool(value) => visitor.visit_bool(value),
            Token::I64(value) => visitor.visit_i64(value),
            Token::U64(value) => visitor.visit_u64(value),
            Token::I128(value) => visitor.visit_i128(value),
            Token::U128(value) => visitor.visit_u128(value),
            Token::F64(value) => visitor.visit_f64(value),
            Token::Str(value) => visitor.visit_str(value),
            Token::BorrowedStr(value) => visitor.visit_borrowed_str(value),
            Token::Bytes(value) => visitor.visit_bytes(value),
            Token::Unit => visitor.visit_unit(),
            Token::None => visitor.visit_none(),
            Token::Some(parser) => visitor.visit_some(parser),
            Token::Newtype(parser) => visitor.visit_newtype_struct(parser),
            Token::Seq(seq) => visitor.visit_seq(seq),
            Token::Map(map) => visitor.visit_map(map),
            Token::Enum(access) => visitor.visit_enum(access),
        }?);
        Ok(())
    }
}

fn with_visitor<'de, V: Visitor<'de>>(
    visitor: V,
    read: impl FnOnce(DynVisitor<'_, 'de>) -> Erased,
) -> Erased<V::Value> {
    let mut visit = Visit {
        visitor: Some(visitor),
        value: None,
    };
    read(DynVisitor(&mut visit))?;
    present(visit.value)
}

/// `None` if `read` has no use for the seed, as at the end of a list.
fn with_seed<'de, S: DeserializeSeed<'de>, E>(
    seed: S,
    read: impl FnOnce(DynSeed<'_, 'de>) -> Result<(), E>,
) -> Result<Option<S::Value>, E> {
    let (mut seed, mut value) = (Some(seed), None);
    read(DynSeed(&mut |parser| {
        value = Some(present(seed.take())?.deserialize(parser)?);
        Ok(())
    }))?;
    Ok(value)
}

macro_rules! hints {
    ($($variant:ident $method:ident($($argument:ident: $type:ty),*))*) => {
        /// A call of a deserializer.
        enum Hint {
            $($variant($($type),*),)*
        }

        impl Hint {
            fn call<'de, D: Deserializer<'de>>(self, parser: D, visitor: DynVisitor<'_, 'de>) -> Result<(), D::Error> {
                match self {
                    $(Self::$variant($($argument),*) => parser.$method($($argument,)* visitor),)*
                }
            }
        }

        impl<'de> Deserializer<'de> for DynParser<'_, 'de> {
            type Error = ErasedError;

            $(fn $method<V: Visitor<'de>>(self, $($argument: $type,)* visitor: V) -> Erased<V::Value> {
                with_visitor(visitor, |visitor| self.0(Hint::$variant($($argument),*), visitor))
            })*
        }
    };
}

hints! {
    Any deserialize_any() Bool deserialize_bool() F32 deserialize_f32() F64 deserialize_f64()
    I8 deserialize_i8() I16 deserialize_i16() I32 deserialize_i32() I64 deserialize_i64() I128 deserialize_i128()
    U8 deserialize_u8() U16 deserialize_u16() U32 deserialize_u32() U64 deserialize_u64() U128 deserialize_u128()
    Char deserialize_char() Str deserialize_str() String deserialize_string()
    Bytes deserialize_bytes() ByteBuf deserialize_byte_buf()
    Option deserialize_option() Unit deserialize_unit() Seq deserialize_seq() Map deserialize_map()
    Identifier deserialize_identifier() Ignored deserialize_ignored_any()
    UnitStruct deserialize_unit_struct(name: &'static str)
    Newtype deserialize_newtype_struct(name: &'static str)
    Tuple deserialize_tuple(length: usize)
    TupleStruct deserialize_tuple_struct(name: &'static str, length: usize)
    Struct deserialize_struct(name: &'static str, fields: Names)
    Enum deserialize_enum(name: &'static str, variants: Names)
}

impl<'de> SeqAccess<'de> for DynSeq<'_, 'de> {
    type Error = ErasedError;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Erased<Option<S::Value>> {
        with_seed(seed, &mut self.0)
    }
}

impl<'de> MapAccess<'de> for DynMap<'_, 'de> {
    type Error = ErasedError;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Erased<Option<S::Value>> {
        with_seed(seed, |seed| self.0(MapPart::Key, seed))
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Erased<S::Value> {
        present(with_seed(seed, |seed| self.0(MapPart::Value, seed))?)
    }
}

impl<'de> EnumAccess<'de> for DynEnum<'_, 'de> {
    type Error = ErasedError;
    type Variant = Self;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Erased<(S::Value, Self)> {
        let name = with_seed(seed, |seed| self.0(EnumPart::Name(seed)))?;
        Ok((present(name)?, self))
    }
}

impl<'de> VariantAccess<'de> for DynEnum<'_, 'de> {
    type Error = ErasedError;

    fn unit_variant(self) -> Erased {
        self.0(EnumPart::Unit)
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Erased<S::Value> {
        present(with_seed(seed, |seed| self.0(EnumPart::Newtype(seed)))?)
    }

    fn tuple_variant<V: Visitor<'de>>(self, length: usize, visitor: V) -> Erased<V::Value> {
        with_visitor(visitor, |visitor| self.0(EnumPart::Tuple(length, visitor)))
    }

    fn struct_variant<V: Visitor<'de>>(self, fields: Names, visitor: V) -> Erased<V::Value> {
        with_visitor(visitor, |visitor| self.0(EnumPart::Struct(fields, visitor)))
    }
}

impl<'de> DeserializeSeed<'de> for DynSeed<'_, 'de> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, parser: D) -> Result<(), D::Error> {
        let mut parser = Some(parser);
        ErrorSlot::around(|errors| {
            self.0(DynParser(&mut |hint, visitor| {
                errors.keep(hint.call(present(parser.take())?, visitor))
            }))
        })
    }
}

macro_rules! scalars {
    ($($variant:ident $method:ident($($value:ident: $type:ty)?))*) => {$(
        fn $method<E: Error>(self, $($value: $type)?) -> Result<(), E> {
            self.0.accept(Token::$variant$(($value))?).map_err(|error| error.replay())
        }
    )*};
}

impl<'de> Visitor<'de> for DynVisitor<'_, 'de> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.expecting(f)
    }

    scalars! {
        Bool visit_bool(value: bool) F64 visit_f64(value: f64) Unit visit_unit() None visit_none()
        I64 visit_i64(value: i64) U64 visit_u64(value: u64) I128 visit_i128(value: i128) U128 visit_u128(value: u128)
        Str visit_str(value: &str) BorrowedStr visit_borrowed_str(value: &'de str) Bytes visit_bytes(value: &[u8])
    }

    fn visit_some<D: Deserializer<'de>>(self, parser: D) -> Result<(), D::Error> {
        DynSeed(&mut |parser| self.0.accept(Token::Some(parser))).deserialize(parser)
    }

    fn visit_newtype_struct<D: Deserializer<'de>>(self, parser: D) -> Result<(), D::Error> {
        DynSeed(&mut |parser| self.0.accept(Token::Newtype(parser))).deserialize(parser)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<(), A::Error> {
        ErrorSlot::around(|errors| {
            self.0.accept(Token::Seq(DynSeq(&mut |seed| {
                errors.keep(seq.next_element_seed(seed).map(drop))
            })))
        })
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        ErrorSlot::around(|errors| {
            self.0.accept(Token::Map(DynMap(&mut |part, seed| {
                errors.keep(match part {
                    MapPart::Key => map.next_key_seed(seed).map(drop),
                    MapPart::Value => map.next_value_seed(seed),
                })
            })))
        })
    }

    fn visit_enum<A: EnumAccess<'de>>(self, access: A) -> Result<(), A::Error> {
        let (mut access, mut variant) = (Some(access), None::<A::Variant>);
        ErrorSlot::around(|errors| {
            self.0.accept(Token::Enum(DynEnum(&mut |part| {
                errors.keep(match part {
                    EnumPart::Name(seed) => present(access.take())?
                        .variant_seed(seed)
                        .map(|((), named)| variant = Some(named)),
                    EnumPart::Unit => present(variant.take())?.unit_variant(),
                    EnumPart::Newtype(seed) => present(variant.take())?.newtype_variant_seed(seed),
                    EnumPart::Tuple(length, visitor) => {
                        present(variant.take())?.tuple_variant(length, visitor)
                    }
                    EnumPart::Struct(fields, visitor) => {
                        present(variant.take())?.struct_variant(fields, visitor)
                    }
                })
            })))
        })
    }
}
