unit_programs += { 'kmip-program': { 'needs': [kmip_dep], 'files': ['roster'] } }
