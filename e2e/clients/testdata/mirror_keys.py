"""Checks a token with the keys of its issuer: mirror_keys.py URL TOKEN"""
import sys

import jwt

key = jwt.PyJWKClient(sys.argv[1]).get_signing_key_from_jwt(sys.argv[2])
print("subject:", jwt.decode(sys.argv[2], key)["sub"])
