// Without ec_resume, each request has an instance to itself.
#include "obeys.h"
