/* The one interface between the schedulers, the network and the nodes: a table of numbered functions.
 *
 * `library.py` declares the numbers and the structs of options, and documents them.
 */
#include <setjmp.h>
#include <stdckdint.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

typedef struct Calls Calls;
struct Calls {
    int64_t (*call)(Calls *self, int function, int first, int second);
};

/* Serial numbers start at 1, and grow in the order of sending. Only the nodes know the content. */
typedef struct {
    int32_t serial;
    uint16_t type;
    uint8_t sender, to;
} Message;

static inline int64_t pack_message(Message m)
{
    return (int64_t)m.serial << 32 | (int64_t)m.type << 16 | m.sender << 8 | m.to;
}

static inline Message unpack_message(int64_t code)
{
    return (Message){ code >> 32, code >> 16, code >> 8, code };
}

static inline bool has(uint64_t set, int member)
{
    return set >> member & 1;
}

static inline uint64_t only(int member)
{
    return UINT64_C(1) << member;
}
