#define ADAPTER
#include "../handler/waits.c"
