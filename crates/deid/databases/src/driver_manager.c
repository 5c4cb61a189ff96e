/* The calls of ODBC, passed on to the driver manager of this machine (unixODBC).

   Linked the ordinary way, the program would neither build nor start where no driver manager is
   installed; linked statically, it would bring a second one (LGPL) that does not know the data
   sources of this machine. So the driver manager is loaded with the first call. Without one, that
   call (SQLAllocHandle) fails and says so.

   These are the calls that the crate `odbc-api` makes. A missing one is an error of the linker.
   The five at the end also keep Chinese statements and names whole. */

#include <dlfcn.h>
#include <locale.h>
#include <pthread.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#ifdef __APPLE__
#include <xlocale.h>
#endif

#define SQL_ERROR (-1)
#define SQL_DESC_NAME 1011

static const char *const names[] = {
#ifdef __APPLE__
    "libodbc.2.dylib", "/opt/homebrew/lib/libodbc.2.dylib", "/usr/local/lib/libodbc.2.dylib",
#else
    "libodbc.so.2", "libodbc.so.1", "libodbc.so",
#endif
};

static const char *const locales[] = {"C.UTF-8", "en_US.UTF-8", "zh_CN.UTF-8"};

static pthread_once_t once = PTHREAD_ONCE_INIT;
static void *manager;
static locale_t utf8;

static void load(void) {
  for (size_t i = 0; i < sizeof names / sizeof *names && !manager; i++)
    manager = dlopen(names[i], RTLD_NOW | RTLD_LOCAL);
  for (size_t i = 0; i < sizeof locales / sizeof *locales && !utf8; i++)
    utf8 = newlocale(LC_CTYPE_MASK, locales[i], (locale_t)0);
}

static void *find(const char *name) {
  pthread_once(&once, load);
  return manager ? dlsym(manager, name) : NULL;
}

/* Calls are few: one fetches many rows. */
#define PASS_ON(name, types, parameters, values)   \
  int16_t name parameters {                        \
    int16_t(*call) types;                          \
    *(void **)&call = find(#name);                 \
    return call ? call values : SQL_ERROR;         \
  }

typedef void *P;      /* a handle, or a place */
typedef int16_t S;    /* SQLSMALLINT */
typedef uint16_t U;   /* SQLUSMALLINT */
typedef int32_t I;    /* SQLINTEGER */
typedef intptr_t L;   /* SQLLEN, SQLULEN */

#define PASS_1(name, A) PASS_ON(name, (A), (A a), (a))
#define PASS_2(name, A, B) PASS_ON(name, (A, B), (A a, B b), (a, b))
#define PASS_3(name, A, B, C) PASS_ON(name, (A, B, C), (A a, B b, C c), (a, b, c))
#define PASS_4(name, A, B, C, D) PASS_ON(name, (A, B, C, D), (A a, B b, C c, D d), (a, b, c, d))
#define PASS_5(name, A, B, C, D, E) \
  PASS_ON(name, (A, B, C, D, E), (A a, B b, C c, D d, E e), (a, b, c, d, e))
#define PASS_6(name, A, B, C, D, E, F) \
  PASS_ON(name, (A, B, C, D, E, F), (A a, B b, C c, D d, E e, F f), (a, b, c, d, e, f))
#define PASS_7(name, A, B, C, D, E, F, G)                                                  \
  PASS_ON(name, (A, B, C, D, E, F, G), (A a, B b, C c, D d, E e, F f, G g),                \
          (a, b, c, d, e, f, g))
#define PASS_8(name, A, B, C, D, E, F, G, H)                                               \
  PASS_ON(name, (A, B, C, D, E, F, G, H), (A a, B b, C c, D d, E e, F f, G g, H h),        \
          (a, b, c, d, e, f, g, h))
#define PASS_9(name, A, B, C, D, E, F, G, H, J)                                            \
  PASS_ON(name, (A, B, C, D, E, F, G, H, J), (A a, B b, C c, D d, E e, F f, G g, H h, J j), \
          (a, b, c, d, e, f, g, h, j))

PASS_2(SQLFreeHandle, S, P)
PASS_4(SQLSetEnvAttr, P, I, P, I)
PASS_8(SQLDriversW, P, U, P, S, P, P, S, P)
PASS_8(SQLDataSourcesW, P, U, P, S, P, P, S, P)
PASS_8(SQLGetDiagRecW, S, P, S, P, P, P, S, P)

PASS_7(SQLConnectW, P, P, S, P, S, P, S)
PASS_5(SQLGetConnectAttrW, P, I, P, I, P)
PASS_4(SQLSetConnectAttrW, P, I, P, I)
PASS_5(SQLGetInfoW, P, U, P, S, P)
PASS_3(SQLEndTran, S, P, S)
PASS_1(SQLDisconnect, P)

PASS_5(SQLGetStmtAttrW, P, I, P, I, P)
PASS_4(SQLSetStmtAttrW, P, I, P, I)
PASS_5(SQLSetDescFieldW, P, S, S, P, I)
PASS_2(SQLFreeStmt, P, U)
PASS_1(SQLExecute, P)
PASS_2(SQLNumParams, P, P)
PASS_6(SQLDescribeParam, P, U, P, P, P, P)
PASS_ON(SQLBindParameter, (P, U, S, S, S, L, S, P, L, P),
        (P a, U b, S c, S d, S e, L f, S g, P h, L i, P j), (a, b, c, d, e, f, g, h, i, j))
PASS_2(SQLParamData, P, P)
PASS_3(SQLPutData, P, P, L)

PASS_2(SQLNumResultCols, P, P)
PASS_9(SQLDescribeColW, P, U, P, S, P, P, P, P, P)
PASS_6(SQLBindCol, P, U, S, P, L, P)
PASS_1(SQLFetch, P)
PASS_6(SQLGetData, P, U, S, P, L, P)
PASS_2(SQLRowCount, P, P)
PASS_1(SQLMoreResults, P)
PASS_1(SQLCloseCursor, P)

PASS_9(SQLTablesW, P, P, S, P, S, P, S, P, S)
PASS_9(SQLColumnsW, P, P, S, P, S, P, S, P, S)
PASS_7(SQLPrimaryKeysW, P, P, S, P, S, P, S)
PASS_ON(SQLForeignKeysW, (P, P, S, P, S, P, S, P, S, P, S, P, S),
        (P a, P b, S c, P d, S e, P f, S g, P h, S i, P j, S k, P l, S m),
        (a, b, c, d, e, f, g, h, i, j, k, l, m))

/* For a driver without UTF-16 (SQLite's), unixODBC converts statements and names to the encoding
   that the locale had when the handle of the connection was made. In the locale "C", in which every
   program starts, it keeps only the low byte of each letter. So handles are made in UTF-8. */
int16_t SQLAllocHandle(S kind, P parent, P handle) {
  int16_t (*call)(S, P, P);
  *(void **)&call = find("SQLAllocHandle");
  if (!call) return SQL_ERROR;
  locale_t before = uselocale(utf8);
  int16_t result = call(kind, parent, handle);
  uselocale(before);
  return result;
}

/* MariaDB's driver takes a unit of UTF-16 whose low byte is D8 to DB (U+9AD8, U+75DB) for the first
   half of a pair. For each, it reads one unit behind the end of a text. So a text is passed as a
   copy with as many fillers behind it as it has units. Zeros would not do: the driver's parser
   overruns a statement that has them. Other drivers never look there. */
static U *padded(const U *text, size_t units, U filler) {
  U *copy = calloc(2 * units + 1, sizeof(U));
  if (!copy) return NULL;
  memcpy(copy, text, units * sizeof(U));
  for (size_t i = units; i < 2 * units; i++) copy[i] = filler;
  return copy;
}

static int16_t statement(const char *name, P handle, const U *text, I units) {
  int16_t (*call)(P, P, I);
  *(void **)&call = find(name);
  U *copy = call && units >= 0 ? padded(text, (size_t)units, ' ') : NULL;
  if (!copy) return SQL_ERROR;
  int16_t result = call(handle, copy, units);
  free(copy);
  return result;
}

int16_t SQLPrepareW(P handle, P text, I units) {
  return statement("SQLPrepareW", handle, text, units);
}

int16_t SQLExecDirectW(P handle, P text, I units) {
  return statement("SQLExecDirectW", handle, text, units);
}

int16_t SQLDriverConnectW(P handle, P window, P text, S units, P out, S room, P length, U ask) {
  int16_t (*call)(P, P, P, S, P, S, P, U);
  *(void **)&call = find("SQLDriverConnectW");
  U *copy = call && units >= 0 ? padded(text, (size_t)units, ';') : NULL;
  if (!copy) return SQL_ERROR;
  int16_t result = call(handle, window, copy, units, out, room, length, ask);
  /* It holds the password. */
  for (S i = 0; i < units; i++) ((volatile U *)copy)[i] = 0;
  free(copy);
  return result;
}

/* The length of a Chinese name is told too short by MariaDB's driver (see `padded`), and too long
   by unixODBC after it has converted one. The zero at its end is in the right place. */
int16_t SQLColAttributeW(P handle, U column, U field, P text, S room, P length, P number) {
  int16_t (*call)(P, U, U, P, S, P, P);
  *(void **)&call = find("SQLColAttributeW");
  if (!call) return SQL_ERROR;
  int16_t result = call(handle, column, field, text, room, length, number);
  if (result == 0 && field == SQL_DESC_NAME && text && length) {
    S units = 0;
    while (units < room / 2 && ((U *)text)[units]) units++;
    if (units < room / 2) *(S *)length = (S)(2 * units);
  }
  return result;
}
