unit_programs += { 'keys': { 'needs': [keys_dep, base_dep], 'files': ['formats', 'library', 'versions'] } }
